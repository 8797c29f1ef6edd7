// tlog: verifies an exported log with WebCrypto: C2SP tlog-policy, signed-note, tlog-cosignature and tlog-tiles.
// It does not use the DOM. A failed verification throws tlog.Broken. Any other error means that the check could not be done.
"use strict";
const tlog = (() => {
  const WIDTH = 256, HASH = 32, LOG_KEY = 1, WITNESS_KEY = 4, ML_DSA_KEY = 6;

  class Broken extends Error {}
  class Missing extends Broken {}
  function need(condition, words) {
    if (!condition) throw new Broken(words);
  }

  // ---- bytes

  const utf8 = text => new TextEncoder().encode(text);
  const hex = bytes => Array.from(bytes, b => b.toString(16).padStart(2, "0")).join("");
  const base64 = bytes => btoa(Array.from(bytes, b => String.fromCharCode(b)).join(""));
  const same = (a, b) => a.length === b.length && a.every((byte, i) => byte === b[i]);

  function unbase64(text) {
    need(/^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(text), "a value is not valid base64");
    return Uint8Array.from(atob(text), c => c.charCodeAt(0));
  }

  async function sha256(...parts) {
    const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
    parts.reduce((at, part) => (all.set(part, at), at + part.length), 0);
    return new Uint8Array(await crypto.subtle.digest("SHA-256", all));
  }

  // ---- keys, policy, checkpoint

  async function readKey(vkey, type) {
    const [, name, id, data] = /^([^+]+)\+([0-9a-f]{8})\+(.+)$/.exec(vkey ?? "") ?? [];
    need(name, "a key does not have the form name+id+key");
    const key = unbase64(data);
    if (type === WITNESS_KEY && key[0] === ML_DSA_KEY) return { name, vkey, data };  // no id: it never counts
    need(key.length === 33 && key[0] === type, `the key of ${name} has the wrong type`);
    need(hex(await sha256(utf8(name + "\n"), key)).startsWith(id), `the key of ${name} has a wrong id`);
    return { name, vkey, data, id, key: await crypto.subtle.importKey("raw", key.subarray(1), "Ed25519", false, ["verify"]) };
  }

  function readGroup([name, threshold, ...words], names) {
    const members = words.map(word => {
      const member = names.get(word);
      need(member && !member.taken, `${word} is not defined on an earlier line, or is listed as a member twice`);
      member.taken = true;
      return member;
    });
    const least = threshold === "any" ? 1 : threshold === "all" ? members.length : /^[1-9]\d*$/.test(threshold) && +threshold;
    need(least >= 1 && least <= members.length, `the group ${name} cannot be met`);
    return { name, least, members };
  }

  // -> {logs, witnesses, quorum}; quorum is a witness, a group, or null for none
  async function readPolicy(text) {
    const policy = { logs: [], witnesses: [] }, names = new Map();
    const define = (name, value) => {
      need(name !== "none" && !names.has(name), `the name ${name} is taken`);
      names.set(name, value);
    };
    for (const line of text.split(/\r?\n/)) {
      const [kind, ...words] = line.split(/[ \t]+/).filter(Boolean);
      if (kind === "log") {
        policy.logs.push(await readKey(words[0], LOG_KEY));
      } else if (kind === "witness") {
        const witness = await readKey(words[1], WITNESS_KEY);
        need(policy.witnesses.every(other => other.data !== witness.data), `the key of ${words[0]} is listed twice`);
        define(words[0], witness);
        policy.witnesses.push(witness);
      } else if (kind === "group") {
        define(words[0], readGroup(words, names));
      } else if (kind === "quorum") {
        need(policy.quorum === undefined && (words[0] === "none" || names.has(words[0])), "the quorum is undefined or is given twice");
        policy.quorum = names.get(words[0]) ?? null;
      } else {
        need(kind === undefined || kind.startsWith("#"), "a line of the policy does not begin with log, witness, group or quorum");
      }
    }
    need(policy.logs.length > 0 && policy.quorum !== undefined, "the policy has no log or no quorum");
    return policy;
  }

  const isMet = (member, signers) =>
    member.members ? member.members.filter(m => isMet(m, signers)).length >= member.least : signers.has(member);

  function readSignature(line) {
    const [, name, data] = /^— (\S+) (\S+)$/.exec(line) ?? [];
    need(name, "the checkpoint has a line that is not a signature");
    const blob = unbase64(data);
    return { name, id: hex(blob.subarray(0, 4)), signature: blob.subarray(4) };
  }

  async function checkSignature(key, signature, text) {
    need(signature.length === 64 && await crypto.subtle.verify("Ed25519", key.key, signature, utf8(text)),
         `the signature of ${key.name} is wrong`);
  }

  // -> {note, origin, size, root, log, signers: Map of witness to Date, confirmed}
  async function openCheckpoint(note, policy) {
    const cut = note.lastIndexOf("\n\n"), text = note.slice(0, cut + 1), [origin, size, root] = text.split("\n");
    need(cut > 0 && note.endsWith("\n") && /^(0|[1-9]\d{0,14})$/.test(size) && root, "the checkpoint is malformed");
    const lines = note.slice(cut + 2, -1).split("\n").map(readSignature);
    const linesOf = key => lines.filter(line => line.name === key.name && line.id === key.id);
    const log = policy.logs.find(key => key.name === origin && linesOf(key).length > 0), signers = new Map();
    need(log, `the checkpoint of ${origin} is not signed by any log key in the policy`);
    for (const { signature } of linesOf(log)) await checkSignature(log, signature, text);
    for (const witness of policy.witnesses)
      for (const { signature } of linesOf(witness)) {
        const seconds = signature.subarray(0, 8).reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
        await checkSignature(witness, signature.subarray(8), `cosignature/v1\ntime ${seconds}\n${text}`);
        signers.set(witness, new Date(Number(seconds) * 1000));
      }
    const confirmed = policy.quorum !== null && isMet(policy.quorum, signers);
    return { note, origin, size: +size, root: unbase64(root), log, signers, confirmed };
  }

  // ---- the tree

  const half = count => {  // the largest power of two below count
    let left = 1;
    while (left * 2 < count) left *= 2;
    return left;
  };

  async function fold(hashes) {
    if (hashes.length === 1) return hashes[0];
    const left = half(hashes.length);
    return sha256([1], ...await Promise.all([fold(hashes.slice(0, left)), fold(hashes.slice(left))]));
  }

  // Returns only hashes and entries that it has verified against the checkpoint's root. read(path) returns a file's bytes, or null.
  class Tree {
    #read; #tiles = new Map();

    static async open(checkpoint, read) {
      const tree = new Tree();
      tree.size = checkpoint.size;
      tree.#read = read;
      // The root depends on every hash in the partial tiles and on nothing else, so this verifies those tiles.
      need(same(await tree.root(tree.size), checkpoint.root), "the tiles do not match the signed root");
      return tree;
    }

    #width(level, index) {
      return Math.min(WIDTH, Math.floor(this.size / WIDTH ** level) - index * WIDTH);
    }

    async #file(kind, index, width) {
      const digits = String(index), groups = digits.padStart(Math.ceil(digits.length / 3) * 3, "0").match(/.../g);
      const path = `tile/${kind}/${groups.map((g, i) => (i + 1 < groups.length ? "x" : "") + g).join("/")}${width < WIDTH ? ".p/" + width : ""}`;
      const data = await this.#read(path);
      if (data === null) throw new Missing(`${path} is missing`);
      return [data, path];
    }

    async #load(level, index) {
      const width = this.#width(level, index), [data, path] = await this.#file(level, index, width);
      need(data.length === width * HASH, `${path} has a wrong length`);
      const hashes = Array.from({ length: width }, (_, i) => data.subarray(i * HASH, (i + 1) * HASH));
      if (width === WIDTH) {
        const above = await this.#tile(level + 1, Math.floor(index / WIDTH));
        need(same(await fold(hashes), above[index % WIDTH]), `${path} was altered`);
      }
      return hashes;
    }

    #tile(level, index) {
      const name = `${level}/${index}`;
      if (this.#tiles.size > 4096) this.#forgetFull();
      if (!this.#tiles.has(name)) this.#tiles.set(name, this.#load(level, index));
      return this.#tiles.get(name);
    }

    // Partial tiles must stay cached, because they would not be verified if they were read again.
    #forgetFull() {
      for (const name of this.#tiles.keys())
        if (this.#width(...name.split("/").map(Number)) === WIDTH) this.#tiles.delete(name);
    }

    // Returns the hash of the subtree that consists of the entries [from, to).
    async #hash(from, to) {
      const count = to - from, left = half(count);
      if (count > 1 && left * 2 !== count) return sha256([1], await this.#hash(from, from + left), await this.#hash(from + left, to));
      let level = 0;
      while (WIDTH ** (level + 1) <= count) level++;
      const first = from / WIDTH ** level, tile = await this.#tile(level, Math.floor(first / WIDTH));
      return fold(tile.slice(first % WIDTH, first % WIDTH + count / WIDTH ** level));
    }

    root(size) {
      need(size <= this.size, "a checkpoint reaches beyond the tiles");
      return size === 0 ? sha256() : this.#hash(0, size);
    }

    async bundle(number) {
      const width = this.#width(0, number), [data, path] = await this.#file("entries", number, width), entries = [];
      for (let at = 0; at < data.length; at += 2 + entries.at(-1).length) {
        const end = at + 2 + data[at] * 256 + data[at + 1];
        need(end <= data.length && entries.length < width, `${path} was altered`);
        entries.push(data.subarray(at + 2, end));
      }
      need(entries.length === width, `${path} lacks entries`);
      const leaves = await this.#tile(0, number), found = await Promise.all(entries.map(entry => sha256([0], entry)));
      found.forEach((leaf, i) => need(same(leaf, leaves[i]), `entry ${number * WIDTH + i} was altered`));
      return entries;
    }

    // A C2SP tlog-proof under a checkpoint of this tree, with the entry as its `extra`.
    async receipt(index, entry, checkpoint) {
      const path = [];
      for (let from = 0, to = checkpoint.size; to - from > 1;) {
        const middle = from + half(to - from);
        path.unshift(base64(await (index < middle ? this.#hash(middle, to) : this.#hash(from, middle))) + "\n");
        [from, to] = index < middle ? [from, middle] : [middle, to];
      }
      return `c2sp.org/tlog-proof@v1\nextra ${base64(entry)}\nindex ${index}\n${path.join("")}\n${checkpoint.note}`;
    }
  }

  return { WIDTH, Broken, Missing, Tree, need, readPolicy, openCheckpoint, sha256, hex, same, utf8 };
})();
