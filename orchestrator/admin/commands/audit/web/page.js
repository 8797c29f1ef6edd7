// page: searches the export in this directory, and shows the entries that tlog.js has verified. It never inserts data as HTML.
"use strict";
(() => {
  const LISTED_MAX = 200, NEWEST = 20, PRUNE = 9;
  const HAPPENED = [null, "the node started", "share released", "the same share sent again", "refused", "accepted a document",
                    "halted", "recorded the state of other nodes' logs", "proof of a fork", "older entries pruned",
                    "took part in a repair"];
  const $ = id => document.getElementById(id);
  const text = bytes => new TextDecoder().decode(bytes);
  const when = date => isNaN(date) ? "?" : date.toISOString().slice(0, 19).replace("T", " ");
  const number = n => n.toLocaleString("en");
  let read = fetchFile, ownPolicy = null, log = null, turn = 0;

  function make(tag, className, ...children) {
    const element = Object.assign(document.createElement(tag), { className });
    element.append(...children);
    return element;
  }
  const row = (...cells) => make("tr", "", ...cells.map(cell => make("td", "", cell)));

  function verdict(className, headline, words) {
    $("verdict").className = "box " + className;
    $("verdict").replaceChildren(make("b", "", headline), make("span", "", words));
  }

  async function fetchFile(path) {
    const answer = await fetch(path, { cache: "no-cache" });
    if (!answer.ok && answer.status !== 404) throw new Error(`${path}: the server returned ${answer.status}`);
    return answer.ok ? new Uint8Array(await answer.arrayBuffer()) : null;
  }

  // ---- entries: protobuf, of numbers and bytes only (proto/enfilade.proto)

  function* fields(bytes) {
    let at = 0;
    const varint = () => {
      let value = 0;
      for (let scale = 1; at < bytes.length; scale *= 128) {
        value += (bytes[at] & 127) * scale;
        if (bytes[at++] < 128) break;
      }
      return value;
    };
    while (at < bytes.length) {
      const key = varint(), value = varint();
      yield [Math.floor(key / 8), key % 8 === 2 ? bytes.subarray(at, at += value) : value];
    }
  }

  function decode(bytes, index) {
    const all = [...fields(bytes)], f = new Map(all);
    return { index, bytes, type: f.get(1), time: when(new Date(f.get(3))), walk: tlog.hex(f.get(4) ?? []), code: f.get(5),
             minimum: f.get(16), approvers: all.filter(([key]) => key === 19).map(([, one]) => text(new Map(fields(one)).get(1))) };
  }

  // Yields the entries, newest first. A bundle may be missing only if a PRUNE entry covers it.
  async function* entries(mine) {
    let minimum = 0;
    for (let bundle = Math.ceil(log.head.size / tlog.WIDTH) - 1; bundle >= 0 && mine === turn; bundle--) {
      const first = bundle * tlog.WIDTH;
      let found;
      try {
        found = await log.tree.bundle(bundle);
      } catch (error) {
        if (!(error instanceof tlog.Missing && first < minimum)) throw error;
        log.pruned = first + tlog.WIDTH;
        return;
      }
      if (mine === turn) $("found").replaceChildren(`Checking… ${number(log.head.size - first)} of ${number(log.head.size)} entries`);
      for (const entry of found.map((bytes, i) => decode(bytes, first + i)).reverse()) {
        if (entry.type === PRUNE) minimum = Math.max(minimum, entry.minimum);
        yield entry;
      }
    }
  }

  // ---- showing

  function words(entry) {
    const what = HAPPENED[entry.type] ?? `an entry of type ${entry.type}`;
    const why = entry.code ? ": " + (reasons[entry.code] ?? `code ${entry.code}`) : "";
    const who = entry.approvers.length ? ` (${entry.code ? "" : "approved by "}${entry.approvers.join(", ")})` : "";
    return make("span", entry.code ? "bad" : entry.walk ? "" : "dim", what + why + who);
  }

  // Prefers the witnessed checkpoint if it includes the entry and meets the policy.
  function headOf(entry) {
    const { head, witnessed } = log;
    return witnessed && entry.index < witnessed.size && (witnessed.confirmed || !head.confirmed) ? witnessed : head;
  }

  async function entryRow(entry) {
    const head = headOf(entry), receipt = await log.tree.receipt(entry.index, entry.bytes, head);
    const link = Object.assign(make("a", "", "receipt"), { download: `entry-${entry.index}.tlog-proof`,
                                                           href: "data:text/plain;charset=utf-8," + encodeURIComponent(receipt) });
    const check = head.confirmed ? make("span", "good", `✓ in the log, ${head.signers.size} cosigned`)
                                 : make("span", "warn", "in the log, not confirmed");
    return row(String(entry.index), entry.time, words(entry), make("code", "", entry.walk), check, link);
  }

  async function show(mine, found, className, sentence) {
    const rows = await Promise.all(found.map(entryRow));
    if (mine !== turn) return;
    $("entries").tBodies[0].replaceChildren(...rows);
    $("entries").hidden = rows.length === 0;
    $("found").replaceChildren(make("span", className, sentence));
  }

  function showSigners({ head, witnessed, policy }) {
    const line = (key, signed, date) => row(key.name, make("code", "", key.id ?? "ML-DSA: not checked here"), signed, date ? when(date) : "");
    const upTo = checkpoint => make("span", "good", `✓ ${number(checkpoint.size)} entries`);
    $("signers").tBodies[0].replaceChildren(line(head.log, upTo(head)), ...policy.witnesses.map(witness => {
      const newest = [head, witnessed].find(checkpoint => checkpoint?.signers.has(witness));
      return line(witness, newest ? upTo(newest) : make("span", "dim", "not this checkpoint"), newest?.signers.get(witness));
    }));
  }

  // ---- user actions

  async function open(mine) {
    const needed = async path => await read(path) ?? tlog.need(false, `the file ${path} is missing`);
    const policyFile = ownPolicy ?? await needed("policy"), fingerprint = tlog.hex(await tlog.sha256(policyFile));
    $("trust").replaceChildren(ownPolicy ? "You chose this policy. Its SHA-256 is " : "This policy came with the log, so compare its SHA-256 with " +
                               "one from another source: ", make("code", "", fingerprint));
    const policy = await tlog.readPolicy(text(policyFile));
    const head = await tlog.openCheckpoint(text(await needed("checkpoint")), policy), tree = await tlog.Tree.open(head, read);
    const older = policy.witnesses.length > 0 && await read("checkpoint.witnessed").catch(() => null);
    const witnessed = older ? await tlog.openCheckpoint(text(older), policy) : null;
    if (witnessed)
      tlog.need(witnessed.log === head.log && tlog.same(await tree.root(witnessed.size), witnessed.root),
                "the witnesses cosigned a different log");
    if (mine !== turn) return;
    log = { policy, head, witnessed, tree, pruned: 0 };
    $("origin").textContent = document.title = head.origin;
    const signed = `${number(head.size)} entries, signed by the node and cosigned by ${head.signers.size} of ${policy.witnesses.length}`;
    if (head.confirmed) verdict("good", "The checkpoint is valid", `${signed}, as the policy requires.`);
    else verdict("warn", "Not confirmed", `${signed}. ${policy.quorum ? "The policy requires more" : "The policy requires no cosignatures"}, ` +
                 "so the node could be showing a different log to others.");
    showSigners(log);
    document.querySelector("main").hidden = false;
    await find(mine, decodeURIComponent(location.hash.slice(1)));
  }

  async function collect(mine, matches, most) {
    const found = [];
    for await (const entry of entries(mine))
      if (matches(entry) && found.push(entry) === most) break;
    return found;
  }

  const lack = () => log.pruned ? ` The first ${number(log.pruned)} entries were pruned.` : "";

  async function find(mine, asked) {
    const query = $("query").value = asked.trim().toLowerCase();
    if (query === "") return show(mine, await collect(mine, entry => entry.walk, NEWEST), "dim", "The newest releases and refusals:");
    const isIndex = /^\d{1,15}$/.test(query), isWalk = /^[0-9a-f]{6,32}$/.test(query), isTime = /^\d{4}-\d\d/.test(query);
    if (!isIndex && !isWalk && !isTime) return show(mine, [], "warn", "Enter a walk id (at least its first six digits), an entry number, or a day.");
    const day = query.replace("t", " ").replace("z", "");
    const found = await collect(mine, entry => isIndex && entry.index === +query || isWalk && entry.walk.startsWith(query) ||
                                isTime && entry.walk && entry.time.startsWith(day), isIndex && !isWalk ? 1 : LISTED_MAX);
    if (found.length === 0) return show(mine, [], "warn", `Nothing in this log matches ${query}.${lack()}`);
    return show(mine, found, "", found.length === LISTED_MAX ? `The newest ${LISTED_MAX} that match; add an hour to see others:` : `${found.length} found:`);
  }

  async function findReport(mine, file) {
    const visits = JSON.parse(await file.text()).walk?.visits ?? [];
    const wanted = new Set(visits.filter(visit => visit.entry && visit.node === log.head.origin.split("/")[1]).map(visit => visit.entry));
    if (wanted.size === 0) return show(mine, [], "warn", "This walk got no share from this node.");
    const found = await collect(mine, entry => entry.walk && wanted.has(tlog.hex(entry.bytes)), wanted.size);
    if (found.length === wanted.size) return show(mine, found, "good", "The release in your report is in this log, byte for byte.");
    return show(mine, found, "bad", `The release in your report is NOT in this export. Is the export older than the walk?${lack()}`);
  }

  async function checkAll(mine) {
    await collect(mine, () => false, 1);
    await show(mine, [], "good", `All ${number(log.head.size - log.pruned)} entries match the signed root.${lack()}`);
  }

  // A new action cancels the previous one. After any verification failure, nothing is shown as verified.
  async function act(work, ...given) {
    const mine = ++turn;
    document.body.ariaBusy = "true";
    try {
      await work(mine, ...given);
    } catch (error) {
      if (mine !== turn) return;
      if (error instanceof tlog.Broken || work === open) document.querySelector("main").hidden = true;
      if (error instanceof tlog.Broken) verdict("bad", "This export is invalid", `Do not rely on it: ${error.message}.`);
      else if (error.name === "NotSupportedError") verdict("warn", "Not checked", "This browser does not support Ed25519. Use a newer one.");
      else if (work === open) verdict("warn", "Not checked", error.message);
      else await show(mine, [], "warn", `Not checked: ${error.message}`);
    }
    if (mine === turn) document.body.ariaBusy = "false";
  }

  const bytesOf = async file => file ? new Uint8Array(await file.arrayBuffer()) : null;
  $("search").onsubmit = event => {
    event.preventDefault();
    history.replaceState(null, "", "#" + encodeURIComponent($("query").value));
    act(find, $("query").value);
  };
  onhashchange = () => log && act(find, decodeURIComponent(location.hash.slice(1)));
  $("all").onclick = () => act(checkAll);
  $("report").onchange = ({ target }) => target.files[0] && act(findReport, target.files[0]);
  $("policy").onchange = async ({ target }) => {
    ownPolicy = await bytesOf(target.files[0]);
    act(open);
  };
  $("folder").onchange = ({ target }) => {
    const files = new Map(Array.from(target.files, file => [file.webkitRelativePath.replace(/^[^/]*\//, ""), file]));
    read = path => bytesOf(files.get(path));
    act(open);
  };

  if (!crypto.subtle) {
    verdict("warn", "Not checked", "Browsers verify signatures only on pages that are loaded from https, localhost or a file.");
  } else if (location.protocol === "file:") {
    verdict("warn", "Not checked yet", "A page that is opened as a local file can read only the files that you choose.");
    $("local").hidden = false;
  } else {
    act(open);
  }
})();
