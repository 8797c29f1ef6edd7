"""vendor.py DIR: writes a sample into DIR, prints the options of enfilade-collateral, and stands in for the vendors until stdin ends.

The sample is of a future AMD product, because the programs have the real roots of all others built in."""
import pathlib
import sys

from fake_evidence import amd, every, pki
from vendor_services import Vendors

ca = pki.Ca("Example")
vendors = Vendors(ca)
vendors.add_amd("Future")
every.write(pathlib.Path(sys.argv[1]), amd.snp(ca, bytes(64), bytes(48), product="Future"))
print(*vendors.options, flush=True)
sys.stdin.read()
