# snp_test: the page for SEV-SNP. The suggested policy admits a further VM with the same image, and refuses a stranger's VM.
import unittest

from vms import VmPageTest


class Snp(VmPageTest):
    def test_aws(self):
        self.check("aws-snp", "aws")

    def test_google(self):
        self.check("google-snp", "google")

    def test_azure_also_after_an_update_of_the_paravisor(self):
        self.check("azure-snp", "azure", third={"firmware": "2"})

    def test_own_host(self):
        self.check("own-snp", "own")


unittest.main()
