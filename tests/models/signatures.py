"""signatures: what counts as a person's signature, now that it has three forms.

The plain form signs the text. The SSHSIG form signs a short message with a namespace and the text's hash. A FIDO2 key signs a message with
its application, its flags, a counter and the hash of that short message.

The person has two keys, one in a card and one in a FIDO2 device, and signs the text `wanted` with both. She also uses both keys for git and
for SSH logins, where the attacker chooses what is signed, and the card signs any printable text that the attacker proposes in the plain
form, except `forged`. Malware on her laptop has the FIDO2 device sign anything without a touch. The same device key may also serve a web site.

- The verifier builds the signed bytes itself, with our namespace and the application `ssh:`, and requires the flag for the user's presence.
- The plain form counts only for a printable text, and neither message of the other forms is one.
- Two signatures count as two only if their public keys differ.

Limits: malware that waits for a touch gets any text signed, and the variant signatures-touched shows that.
"""
from clauses import Clauses, att, attacker

FLAGS = {
    "NAMESPACE": "ours",    # any: it is taken from the signature
    "APPLICATION": "ssh",   # any: likewise
    "PRESENCE": "required",
    "PLAIN": "texts",       # anything: the plain form is made and accepted for any bytes
    "COUNTS": "keys",       # signatures: each different signature counts
    "MALWARE": "untouched",
    "ASK": "forged",        # reach: the wanted text counts in each form; twice: one key meets a threshold of two; binary: see the rules
}
VARIANTS = [  # name, changes, whether the goal is derived
    ("signatures", {}, False),
    ("signatures-reach", {"ASK": "reach"}, True),
    ("signatures-any-namespace", {"NAMESPACE": "any"}, True),
    ("signatures-any-application", {"APPLICATION": "any"}, True),
    ("signatures-without-presence", {"PRESENCE": "ignored"}, True),
    ("signatures-plain-bytes", {"PLAIN": "anything"}, True),
    ("signatures-touched", {"MALWARE": "touched"}, True),
    ("signatures-not-plain", {"ASK": "binary"}, False),
    ("signatures-not-plain-bytes", {"ASK": "binary", "PLAIN": "anything"}, True),
    ("signatures-once", {"ASK": "twice"}, False),
    ("signatures-once-by-bytes", {"ASK": "twice", "COUNTS": "signatures"}, True),
]


def sshsig(namespace, text):
    return "sshsig(%s,h(%s))" % (namespace, text)


def fido(message, application="ssh", flags="present", counter="Counter"):
    return "sign(fido(h(%s),%s,%s,h(%s)),device)" % (application, flags, counter, message)


def add_person(c, f):
    c.knows("she signs what she wants", "sign(text(wanted),card)", "sign(%s,card)" % sshsig("enfilade", "text(wanted)"),
            *[fido(sshsig("enfilade", "text(wanted)"), counter=counter) for counter in ("first", "second")])
    for message in (sshsig("git", "X"), "sshlogin(X)"):
        c.rule("she uses her keys for git and SSH", [att("X")], [att("sign(%s,card)" % message), att(fido(message))])
    c.rule("a web site has the device sign", [att("X")], [att(fido("X", application="site"))])
    c.rule("malware uses the device", [att("X")], [att(fido("X", flags="present" if f["MALWARE"] == "touched" else "absent"))])
    c.rule("she signs other texts in the plain form", [att("X")], [att("sign(text(other(X)),card)")])
    if f["PLAIN"] == "anything":
        c.rule("she signs other bytes in the plain form", [att("X"), att("Y")], [att("sign(sshsig(X,Y),card)")])


def add_verifier(c, f):
    namespace = "enfilade" if f["NAMESPACE"] == "ours" else "Namespace"
    plain = "text(T)" if f["PLAIN"] == "texts" else "T"
    c.rule("the plain form", [att("sign(%s,card)" % plain)], ["counts(%s,card,plain)" % plain])
    c.rule("the form of a card", [att("sign(%s,card)" % sshsig(namespace, "T"))], ["counts(T,card,short)"])
    signature = fido(sshsig(namespace, "T"), "ssh" if f["APPLICATION"] == "ssh" else "Application",
                     "present" if f["PRESENCE"] == "required" else "Flags")
    c.rule("the form of a FIDO2 key", [att(signature)], ["counts(T,device,touch(Counter))"])

    c.rule("different keys", [], ["differ(card,device)"])
    c.rule("different signatures", [], ["differ(plain,short)", "differ(touch(first),touch(second))"])
    c.rule("a threshold of two", ["counts(T,K,S)", "counts(T,L,U)", "differ(K,L)" if f["COUNTS"] == "keys" else "differ(S,U)"], ["both(T,K,L)"])


def model(f):
    c = Clauses("signatures " + " ".join("%s=%s" % i for i in f.items()))
    attacker(c)
    c.makes("public functions", ("text", 1), ("other", 1), ("sshsig", 2), ("sshlogin", 1), ("fido", 4))
    c.knows("names", "wanted", "forged", "enfilade", "git", "ssh", "site", "present", "absent", "first", "second")
    add_person(c, f)
    add_verifier(c, f)
    c.rule("asked", {"forged": ["counts(text(forged),K,S)"],
                     "reach": ["counts(text(wanted),card,plain)", "counts(text(wanted),card,short)", "both(text(wanted),card,device)"],
                     "binary": ["counts(sshsig(X,Y),K,plain)"],
                     "twice": ["both(T,K,K)"]}[f["ASK"]], [""])
    return c.text()
