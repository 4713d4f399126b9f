// src/errors.ts
var ServerError = class extends Error {
  /**
   * @param code why a request failed; 0: the session has ended.
   * @param reason why the session ended; 0: the connection is lost.
   */
  constructor(text2, code, reason = 0) {
    super(text2 || (code ? `refused with code ${code}` : `the session has ended: reason ${reason}`));
    this.code = code;
    this.reason = reason;
  }
  code;
  reason;
};

// src/codec.ts
var hex = (b) => Array.from(b, (x) => x.toString(16).padStart(2, "0")).join(""), unhex = (s) => Uint8Array.from(s.match(/../g) ?? [], (x) => parseInt(x, 16)), utf8 = new TextEncoder(), text = new TextDecoder("utf-8", { fatal: !0, ignoreBOM: !0 }), Reader = class {
  constructor(b) {
    this.b = b;
    this.view = new DataView(b.buffer, b.byteOffset, b.byteLength);
  }
  b;
  at = 0;
  view;
  fail(want) {
    throw new TypeError(`byte ${this.at - 1}: no ${want}`);
  }
  /** A big-endian number of so many bytes. */
  uint(size) {
    let at = this.at;
    return this.at += size, size === 1 ? this.view.getUint8(at) : size === 2 ? this.view.getUint16(at) : this.view.getUint32(at);
  }
  int() {
    let c = this.uint(1);
    if (c < 128) return c;
    if (c >= 224) return c - 256;
    if (c >= 204 && c <= 206) return this.uint(1 << c - 204);
    if (c >= 208 && c <= 210) {
      let bits = 32 - (8 << c - 208);
      return this.uint(1 << c - 208) << bits >> bits;
    }
    return this.at--, Number(this.bigint());
  }
  bigint() {
    let c = this.b[this.at];
    return c !== 207 && c !== 211 ? BigInt(this.int64()) : (this.at += 9, c === 207 ? this.view.getBigUint64(this.at - 8) : this.view.getBigInt64(this.at - 8));
  }
  /** An int that is not one of 64 bits. */
  int64() {
    let c = this.b[this.at];
    return (c >= 128 && c < 204 || c === 207 || c >= 211 && c < 224) && this.fail("int"), this.int();
  }
  float() {
    let c = this.uint(1);
    return this.at += c === 202 ? 4 : 8, c === 202 ? this.view.getFloat32(this.at - 4) : c === 203 ? this.view.getFloat64(this.at - 8) : this.fail("float");
  }
  bool() {
    let c = this.uint(1);
    return c === 195 || c !== 194 && this.fail("bool");
  }
  take(n) {
    if (this.at += n, this.at > this.b.length) throw new RangeError("cut short");
    return this.b.subarray(this.at - n, this.at);
  }
  string() {
    let c = this.uint(1);
    return text.decode(this.take(c >= 160 && c < 192 ? c & 31 : c >= 217 && c <= 219 ? this.uint(1 << c - 217) : this.fail("string")));
  }
  /** Bytes; they share the memory of the frame. */
  bytes() {
    let c = this.uint(1);
    return c === 192 ? new Uint8Array() : this.take(c >= 196 && c <= 198 ? this.uint(1 << c - 196) : this.fail("bytes"));
  }
  /** How many elements follow. */
  array() {
    let c = this.uint(1);
    return c >> 4 === 9 ? c & 15 : c === 220 || c === 221 ? this.uint(2 << c - 220) : this.fail("array");
  }
  /** How many pairs follow. */
  map() {
    let c = this.uint(1);
    return c >> 4 === 8 ? c & 15 : c === 222 || c === 223 ? this.uint(2 << c - 222) : this.fail("map");
  }
  nil() {
    return this.b[this.at] !== 192 ? !1 : (this.at++, !0);
  }
  /** A DoID: a UUID, #4670 for a well-known one, or '' for none. */
  id() {
    let s = hex(this.bytes());
    return /^0{16}/.test(s) ? BigInt("0x" + s) ? "#" + BigInt("0x" + s) : "" : s.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  }
  /** The bytes of the next value, whatever it is. */
  value() {
    let end = skip(this.b, this.at);
    if (end < 0) throw new RangeError("cut short");
    return this.take(end - this.at);
  }
};
function skip(b, at) {
  let size = (n) => {
    let v = 0;
    for (; n > 0; n--) v = v * 256 + (b[at++] ?? NaN);
    return v;
  };
  for (let need = 1; need > 0; need--) {
    let c = b[at++];
    if (c === void 0) return -1;
    if (!(c < 128 || c >= 224 || c >= 192 && c <= 195)) {
      if (c < 144) need += 2 * (c & 15);
      else if (c < 160) need += c & 15;
      else if (c < 192) at += c & 31;
      else if (c <= 198) at = size(1 << c - 196) + at;
      else if (c === 202 || c === 203) at += c === 202 ? 4 : 8;
      else if (c >= 204 && c <= 211) at += 1 << (c & 3);
      else if (c >= 217 && c <= 219) at = size(1 << c - 217) + at;
      else if (c >= 220) need += size(c & 1 ? 4 : 2) * (c >= 222 ? 2 : 1);
      else throw new TypeError(`byte ${c} begins no value`);
      if (!(at <= b.length)) return -1;
    }
  }
  return at;
}
var Writer = class {
  b = new Uint8Array(256);
  view = new DataView(this.b.buffer);
  n = 0;
  get length() {
    return this.n;
  }
  /** All that was written; the writer begins anew. */
  take() {
    let out = this.b.slice(0, this.n);
    return this.n = 0, out;
  }
  /** Makes room for n bytes, and gives their place. */
  room(n) {
    if (this.n + n > this.b.length) {
      let grown = new Uint8Array(2 * (this.n + n));
      grown.set(this.b), this.b = grown, this.view = new DataView(grown.buffer);
    }
    return this.n += n, this.n - n;
  }
  raw(b) {
    let at = this.room(b.length);
    return this.b.set(b, at), this;
  }
  /** A byte, and a big-endian number of so many bytes behind it. */
  head(c, size, n) {
    let at = this.room(1 + size);
    return this.b[at] = c, size === 1 ? this.view.setUint8(at + 1, n) : size === 2 ? this.view.setUint16(at + 1, n) : size === 4 && this.view.setUint32(at + 1, n), this;
  }
  int(v) {
    if (typeof v == "number" && !Number.isSafeInteger(v)) throw new RangeError(`${v} is no whole number`);
    let n = Number(v);
    if (n >= 0) {
      if (n < 128) return this.head(n, 0, 0);
      if (n < 256) return this.head(204, 1, n);
      if (n < 65536) return this.head(205, 2, n);
      if (n < 4294967296) return this.head(206, 4, n);
    } else {
      if (n >= -32) return this.head(n & 255, 0, 0);
      if (n >= -128) return this.head(208, 1, n);
      if (n >= -32768) return this.head(209, 2, n);
      if (n >= -2147483648) return this.head(210, 4, n);
    }
    let at = this.room(9);
    return this.b[at] = n < 0 ? 211 : 207, this.view.setBigInt64(at + 1, BigInt(v)), this;
  }
  float(v, size) {
    let at = this.room(1 + size);
    return this.b[at] = size === 4 ? 202 : 203, size === 4 ? this.view.setFloat32(at + 1, v) : this.view.setFloat64(at + 1, v), this;
  }
  bool(v) {
    return this.head(v ? 195 : 194, 0, 0);
  }
  nil() {
    return this.head(192, 0, 0);
  }
  string(s) {
    let b = utf8.encode(s), n = b.length;
    return (n < 32 ? this.head(160 | n, 0, 0) : n < 256 ? this.head(217, 1, n) : n < 65536 ? this.head(218, 2, n) : this.head(219, 4, n)).raw(b);
  }
  bytes(b) {
    let n = b.length;
    return (n < 256 ? this.head(196, 1, n) : n < 65536 ? this.head(197, 2, n) : this.head(198, 4, n)).raw(b);
  }
  array(n) {
    return n < 16 ? this.head(144 | n, 0, 0) : n < 65536 ? this.head(220, 2, n) : this.head(221, 4, n);
  }
  map(n) {
    return n < 16 ? this.head(128 | n, 0, 0) : n < 65536 ? this.head(222, 2, n) : this.head(223, 4, n);
  }
  id(id) {
    if (!id) return this.nil();
    let hex2 = (id[0] === "#" ? BigInt(id.slice(1)).toString(16) : id.replaceAll("-", "")).padStart(32, "0");
    if (!/^[0-9a-f]{32}$/i.test(hex2)) throw new TypeError(`${id} is no id`);
    return this.bytes(Uint8Array.from(hex2.match(/../g), (x) => parseInt(x, 16)));
  }
}, sizeOf = (as) => parseInt(as.replace(/\D+/, "")) / 8;
function read(r, t) {
  switch (t.is) {
    case "bool":
      return r.bool();
    case "int":
      return r.int();
    case "bigint":
      return r.bigint();
    case "float32":
    case "float64":
      return r.float();
    case "string":
      return r.string();
    case "bytes":
      return r.bytes().slice();
    case "time":
      return new Date(Number(r.bigint() / 1000000n));
    case "duration":
      return Number(r.bigint()) / 1e6;
    case "id":
      return r.id();
    case "packed":
      return r.int() / t.scale;
    case "list":
      return Array.from({ length: r.array() }, () => read(r, t.of));
    case "map":
      return Object.fromEntries(Array.from({ length: r.map() }, () => [r.string(), read(r, t.of)]));
    case "struct": {
      let members = Object.entries(t.of);
      if (!t.row) {
        if (r.array() !== members.length) throw new TypeError("another struct");
        return Object.fromEntries(members.map(([name, m]) => [name, read(r, m)]));
      }
      let b = r.bytes(), at = 0;
      return Object.fromEntries(members.map(([name, m]) => {
        let size = sizeOf(m.as), v = 0;
        for (let i = size; i-- > 0; ) v = v * 256 + b[at + i];
        return at += size, m.as[0] !== "u" && v >= 2 ** (8 * size - 1) && (v -= 2 ** (8 * size)), [name, v / m.scale];
      }));
    }
  }
}

// src/pattern.ts
var compiled = /* @__PURE__ */ new WeakMap();
function matches({ program, pattern }, text2) {
  if (!program) return new RegExp(`^(?:${pattern})$`, "u").test(text2);
  let tests = compiled.get(program) ?? program.tests.map((t) => new RegExp(t, "uy"));
  compiled.set(program, tests);
  let now = /* @__PURE__ */ new Set([0]);
  for (let at = 0; now.size; at += text2.codePointAt(at) > 65535 ? 2 : 1) {
    let next = /* @__PURE__ */ new Set();
    for (let step of now) {
      if (step < 0) continue;
      let [test, ...following] = program.steps[step], re = tests[test];
      if (re.lastIndex = at, re.test(text2)) for (let to of following) (re.lastIndex > at ? next : now).add(to);
    }
    if (at === text2.length) return now.has(-1);
    now = next;
  }
  return !1;
}

// src/values.ts
var frameRoom = 65516, classOf = (v) => Object.prototype.toString.call(v).slice(8, -1), isList = (v) => /Array$/.test(classOf(v));
function refuse(name, v, must) {
  let shown = typeof v == "string" ? JSON.stringify(v.length > 40 ? v.slice(0, 40) + "..." : v) : classOf(v) === "Date" ? v.toJSON() ?? v : Object(v) === v ? `this ${classOf(v)}` : String(v);
  throw new RangeError(`${name} cannot be ${shown}: it must ${must}.`);
}
var plain = (v, name) => classOf(v) === "Object" ? v : refuse(name, v, "be a plain object");
function checkSize(name, bytes) {
  if (bytes > frameRoom) throw new RangeError(`${name} cannot be sent: it takes ${bytes} bytes, and the limit is ${frameRoom}.`);
}
var limits = (t) => t.lo ? [BigInt(t.lo), BigInt(t.hi)] : t.is === "bigint" || t.is === "duration" ? [t.min ?? -(2n ** 63n), t.max ?? 2n ** 64n - 1n] : [t.min, t.max], choices = (t) => t.ints?.map(BigInt) ?? t.one, within = (n, lo, hi) => (lo === void 0 || n >= lo) && (hi === void 0 || n <= hi), range = (lo, hi) => lo === void 0 ? hi === void 0 ? "" : ` up to ${hi}` : hi === void 0 ? ` from ${lo} up` : ` from ${lo} to ${hi}`;
function pack(t, v, name) {
  let { mod } = t, scale = t.scale, unsigned = t.as[0] === "u", end = 2 ** (8 * sizeOf(t.as) - (unsigned ? 0 : 1)), round = (x) => Math.sign(x) * Math.round(Math.abs(x * scale)), lo = round(t.min ?? (unsigned || mod ? 0 : -end / scale)), hi = t.max === void 0 ? (mod ? round(mod) : end) - 1 : round(t.max), n = typeof v != "number" ? NaN : mod ? round(v % mod + (v % mod < 0 ? mod : 0)) % round(mod) : round(v);
  return within(n, lo, hi) ? n : refuse(name, v, `be a number${range(lo / scale, hi / scale)}`);
}
function write(w, t, v, name = "The value") {
  let must = (what) => refuse(name, v, what), [lo, hi] = limits(t), count = (n, unit) => within(n, lo, hi) ? n : must(`have a length${range(lo, hi)}${unit}, not ${n}`), one = choices(t);
  switch (one && !one.some((x) => x == v) && must(`be one of ${one.join(", ")}`), t.is) {
    case "bool":
      typeof v != "boolean" && must("be true or false"), w.bool(v);
      break;
    case "int":
    case "bigint":
      (typeof v == "bigint" || Number.isInteger(v)) && within(v, lo, hi) || must(`be a whole number${range(lo, hi)}`), typeof v == "number" && !Number.isSafeInteger(v) && must("be a bigint, because a number this large is not exact"), w.int(v);
      break;
    case "float32":
    case "float64": {
      let round = t.is === "float32" ? Math.fround : Number;
      (typeof v != "number" || !within(round(v), t.min && round(t.min), t.max && round(t.max))) && must(`be a number${range(lo, hi)}`), isFinite(v) && !isFinite(round(v)) && must("fit into a float32"), w.float(v, t.is === "float32" ? 4 : 8);
      break;
    }
    case "string":
      typeof v != "string" && must("be a string"), /\p{Cs}/u.test(v) && must("be valid Unicode, without half of a surrogate pair"), checkSize(name, count(utf8.encode(v).length, " bytes of UTF-8")), t.pattern && !matches(t, v) && must(`match ${t.source ?? t.pattern}`), w.string(v);
      break;
    case "bytes":
      (!isList(v) || ![...v].every((x) => Number.isInteger(x) && x >= 0 && x < 256)) && must("be a Uint8Array"), count(v.length, " bytes"), w.bytes(v);
      break;
    case "time":
      (classOf(v) !== "Date" || !(Math.abs(+v) <= 9223372036854)) && must("be a Date from 1677-09-22 to 2262-04-11"), w.int(BigInt(+v) * 1000000n);
      break;
    case "duration": {
      let ns = Number.isFinite(v) ? BigInt(Math.trunc(v)) * 1000000n + BigInt(Math.round(v % 1 * 1e6)) : NaN;
      within(ns, lo, hi) || must(`be a number of milliseconds${range(Number(lo) / 1e6, Number(hi) / 1e6)}`), w.int(ns);
      break;
    }
    case "id":
      (typeof v != "string" || !(/^#\d+$/.test(v) ? BigInt(v.slice(1)) < 2n ** 64n : /^(([\da-f]-?){32})?$/i.test(v))) && must("be an id: a UUID, or # and a number"), w.id(v || "#0");
      break;
    case "packed":
      w.int(pack(t, v, name));
      break;
    case "list":
      isList(v) || must("be an array"), w.array(count(v.length, ""));
      for (let i = 0; i < v.length; i++) write(w, t.of, v[i], `${name}[${i}]`);
      break;
    case "map": {
      let keys = Object.keys(plain(v, name)).map((k) => [k, utf8.encode(k)]).sort(([, a], [, b]) => order(a, b));
      w.map(count(keys.length, " entries"));
      for (let [k] of keys)
        write(w, t.key ?? { is: "string" }, k, `A key of ${name}`), write(w, t.of, v[k], `${name}[${JSON.stringify(k)}]`);
      break;
    }
    case "struct": {
      let members = Object.entries(t.of);
      members.length && Object(v) !== v && must(`be an object with ${Object.keys(t.of).join(", ")}`);
      let row = [];
      t.row || w.array(members.length);
      for (let [member, m] of members)
        if (!t.row) write(w, m, v[member], `${name}.${member}`);
        else for (let i = 0, n = pack(m, v[member], `${name}.${member}`); i < sizeOf(m.as); i++, n >>= 8) row.push(n);
      t.row && w.bytes(Uint8Array.from(row));
    }
  }
}
function bytesOf(t, v, name) {
  let w = new Writer();
  return write(w, t, v, name), checkSize(name, w.length), w.take();
}
var checked = (t, v, name) => read(new Reader(bytesOf(t, v, name)), t), checkParent = (v) => checked({ is: "id" }, v, "The parent") || refuse("The parent", v, "be the id of an object"), checkZone = (v) => checked({ is: "int", min: 0, max: 2 ** 32 - 1 }, v, "A zone");
function order(a, b) {
  let i = a.findIndex((x, i2) => x !== b[i2]);
  return i < 0 ? a.length - b.length : a[i] - (b[i] ?? -1);
}

// src/fields.ts
function encode(e, name, v, call = !1) {
  let f = e.kind.named.get(name);
  if (!f?.type || call !== (f.kind === "call")) throw new TypeError(`${e.kind.name} has no ${call ? "call" : "field"} ${name}.`);
  let full = `${e.kind.name}.${name}`, served = e.kind.served.get(f.n);
  if (!served || e.unbound) throw new ServerError(`The server's schema has no ${full}.`, served ? 23 : 4);
  if (f.send !== "all" && !(f.send && e.owned) && !e.granted?.includes(name)) throw new ServerError(`This client may not set or send ${full}.`, 11);
  let b = bytesOf(served.type, v, full);
  return { f, v: read(new Reader(b), f.type), b };
}
function place(r) {
  return r.nil() ? { parent: "", zone: 0 } : (r.array(), { parent: r.id(), zone: r.int() });
}
function fields(e, r, tell) {
  for (let n = r.nil() ? 0 : r.map(); n > 0; n--) field(e, r.int(), r, tell);
}
function field(e, n, r, tell) {
  let f = e.kind.number.get(n);
  if (f?.parts) {
    r.array();
    for (let part of f.parts) field(e, part, r, tell);
  } else f ? tell(f, r.nil() ? zero(f) : read(r, f.type)) : r.value();
}
function zero(f) {
  return f.zero && read(new Reader(unhex(f.zero)), f.type);
}
function same(a, b) {
  if (a === b || typeof a != "object" || typeof b != "object" || !a || !b) return a === b;
  if (a instanceof Date) return a.getTime() === b.getTime();
  let keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((k) => same(a[k], b[k]));
}

// src/calls.ts
var callTimeout = 1e4, Calls = class {
  constructor(line, requests, view, listeners) {
    this.line = line;
    this.requests = requests;
    this.view = view;
    this.listeners = listeners;
  }
  line;
  requests;
  view;
  listeners;
  async call(e, f, arg) {
    let { b } = encode(e, f.name, arg, !0);
    return new Promise((resolve, reject) => {
      let context = this.requests.ask((error, r) => error ? reject(error) : resolve(read(r, f.reply)));
      this.line.frame(11 /* Call */, 5).int(context).int(e.ref).int(f.n).int(callTimeout).raw(b);
    });
  }
  /** Answers what the server asks this client as an owner. */
  async called(r) {
    let call = r.int(), e = this.view.aliases.get(r.int()), f = e?.kind.number.get(r.int());
    r.int();
    try {
      if (!e || !f) throw new Error("no such object");
      let arg = read(r, f.type), handler = this.listeners.find(e, f.name);
      if (!handler) throw new Error(`nobody answers ${f.name}`);
      let answer = bytesOf(e.kind.served.get(f.n).reply, await handler[f.name](e.o, arg), `The answer to ${e.kind.name}.${f.name}`);
      this.line.frame(18 /* Answer */, 4).int(call).int(0).string("").raw(answer);
    } catch (error) {
      let text2 = String(error?.message ?? error).slice(0, 1e3);
      this.line.frame(18 /* Answer */, 4).int(call).int(22).string(text2).nil();
    }
  }
};

// src/compare.ts
function difference(server, own) {
  let exact = !!own.anonymous, differ = (what, a, b) => `${what} ${a} on the server and ${b} in this client`;
  for (let a of server.classes) {
    let b = own.classes.find((c) => c.name === a.name);
    if (!b) continue;
    let [pa, pb] = [a, b].map((c) => `[${(exact ? c.parents : c.is.slice(0, -1)) ?? ""}]`);
    if (pa !== pb) return differ(`class ${a.name} has the parents`, pa, pb);
    for (let x of a.fields) {
      let y = x.line && b.fields.find((f) => f.n === x.n);
      if (y && !fit(x, y, exact)) return differ(`class ${a.name}: field ${x.n >> 4 & 960 | x.n & 63} is`, x.line, y.line ?? y.name);
    }
  }
  for (let [id, a] of Object.entries(server.uberdogs)) {
    let b = own.uberdogs[id];
    if (b && a !== b) return differ(`uberdog ${id} is a`, a, `a ${b}`);
    if (b && exact && server.anonymous.includes(id) !== own.anonymous.includes(id)) return `uberdog ${id} is anonymous in only one of the schemas`;
  }
}
function fit(x, y, exact) {
  return x.line === y.line ? !0 : ["name", "kind", "parts", "zero", "send", "latest", "position"].every((k) => `${x[k]}` == `${y[k]}`) && (!exact || x.keywords === y.keywords) && ["type", "reply"].every((k) => !x[k] || includes(x[k], y[k], exact) || includes(y[k], x[k], exact));
}
function includes(a, b, exact) {
  let shape = (t) => `${[exact ? t.kind ?? t.is : t.is.replace("big", ""), t.as, t.scale, t.mod, t.is === "struct" && Object.keys(t.of)]}`, parts = (t) => t.is === "struct" ? Object.values(t.of) : t.of ? [t.of, t.key ?? { is: "string" }] : [];
  if (shape(a) !== shape(b) || !parts(a).every((part, i) => includes(part, parts(b)[i], exact))) return !1;
  if (!exact) return !0;
  let one = choices(b);
  try {
    one?.forEach((v) => write(new Writer(), a, v));
  } catch {
    return !1;
  }
  let [alo = -1 / 0, ahi = 1 / 0] = limits(a), [blo = -1 / 0, bhi = 1 / 0] = limits(b);
  return !!one || !a.one && (!a.source || a.source === b.source) && alo <= blo && bhi <= ahi;
}

// src/classes.ts
var Classes = class {
  /**
   * @param follows the schema came from the server, and is replaced when that has another.
   * @param invoke sends an event or makes a call.
   */
  constructor(schema, follows, invoke) {
    this.schema = schema;
    this.follows = follows;
    this.invoke = invoke;
    this.adopt(this.server = schema);
  }
  schema;
  follows;
  invoke;
  /** By the server's numbers. A class that this client does not know leaves a gap. */
  kinds = [];
  /** The server's schema; the game's own until the server has sent another. */
  server;
  /** Objects keep their kind, so a kind is updated in place when the schema changes. */
  known = /* @__PURE__ */ new Map();
  named(name) {
    return this.known.get(name);
  }
  /** Takes in the server's schema. Returns the first difference if it contradicts the schema that the client had so far. */
  adopt(server) {
    let why = server === this.schema ? void 0 : difference(server, this.schema);
    if (this.follows) this.schema = server;
    else if (why) return why;
    this.server = server;
    for (let c of this.schema.classes) this.update(c, !why);
    for (let kind of this.known.values()) kind.served = new Map(server.classes.find((c) => c.name === kind.name)?.fields.map((f) => [f.n, f]));
    return this.number(server.classes.map((c) => c.name)), why;
  }
  /** Gives classes the numbers of the server. */
  number(names) {
    this.kinds = names.map((name) => this.named(name));
  }
  /** @param compatible fields keep their identity, by which writes in flight find them. */
  update(c, compatible) {
    let kind = this.named(c.name) ?? { make: {} }, { invoke } = this, fields2 = c.fields.map((f) => Object.assign(compatible && kind.number?.get(f.n) || {}, f, { hidden: this.schema.strict && f.hidden }));
    for (let f of fields2)
      (f.kind === "event" || f.kind === "call") && (kind.make[f.name] = function(...args) {
        return invoke(this, kind.named.get(f.name) ?? f, ...args);
      });
    this.known.set(c.name, Object.assign(kind, c, { fields: fields2, number: new Map(fields2.map((f) => [f.n, f])), named: new Map(fields2.map((f) => [f.name, f])) }));
  }
};

// src/grid.ts
var Grids = class {
  grounds = /* @__PURE__ */ new Map();
  /** Takes in a Ground frame. */
  hear(r) {
    let parent = r.id();
    this.grounds.delete(parent), !r.nil() && (r.array(), this.grounds.set(parent, { Start: r.int(), Cols: r.int(), Rows: r.int(), Cell: r.float(), Hysteresis: (r.int(), r.float()) }));
  }
  clear() {
    this.grounds.clear();
  }
  /** Where an object goes whose position is v: undefined if it stays in its cell. */
  step(e, v) {
    let g = v && this.grounds.get(e.o.parent), i = e.o.zone - (g?.Start ?? 0);
    if (!g || i < 0 || i >= g.Cols * g.Rows) return;
    let col = v.X / g.Cell + g.Cols / 2, row = v.Y / g.Cell + g.Rows / 2, h = g.Hysteresis / g.Cell, inside = (at, cell) => at >= cell - h && at <= cell + 1 + h;
    if (!(inside(col, i % g.Cols) && inside(row, Math.floor(i / g.Cols)))) {
      if (!(col >= 0 && col < g.Cols && row >= 0 && row < g.Rows)) throw new RangeError(`The position of ${e.kind.name} cannot be ${v.X}, ${v.Y}: it must be within ±${g.Cols * g.Cell / 2}, ±${g.Rows * g.Cell / 2}, the grid.`);
      return { parent: e.o.parent, zone: g.Start + Math.floor(row) * g.Cols + Math.floor(col) };
    }
  }
};

// src/handlers.ts
var Listeners = class {
  handlers = {};
  add(type, handlers) {
    (this.handlers[type] ??= []).push(handlers);
  }
  /** The first handlers for that object that have one of that name. */
  find(e, name) {
    return e.kind.is.flatMap((type) => this.handlers[type] ?? []).find((h) => h[name]);
  }
  tell(e, what, ...args) {
    for (let type of e.kind.is) for (let h of this.handlers[type] ?? []) run(() => h[what]?.(e.o, ...args));
  }
};
function run(f) {
  try {
    f();
  } catch (error) {
    console.error("otpd: a handler failed:", error);
  }
}

// src/interests.ts
var Interests = class {
  constructor(line, requests, view) {
    this.line = line;
    this.requests = requests;
    this.view = view;
  }
  line;
  requests;
  view;
  /** How many sessions there were before this one. */
  session = 0;
  handle = 0;
  /** What asks for each interest, and in which session it was opened. Nothing is asked if it cannot be opened any more. */
  interests = /* @__PURE__ */ new Map();
  open(parent, zones) {
    return this.interest((handle) => this.zones(handle, parent, zones));
  }
  follow(o, outer) {
    if (!this.view.of(o).owned) throw new ServerError(`This client may not follow a ${o.type} that it does not own.`, 11);
    return checked({ is: "int", min: 0, max: 255 }, outer, "The number of outer parents"), this.interest((handle) => (context) => {
      let e = this.view.objects.get(o.id);
      return e?.owned ? this.line.frame(205 /* Follow */, 4).int(context).int(handle).int(e.ref).int(outer) : void 0;
    });
  }
  /** Opens again what the session before had open. */
  reopen() {
    let { session } = this;
    for (let [handle, x] of this.interests) {
      if (x.session === session) continue;
      x.session = session;
      let context = this.requests.ask((error) => error && session === this.session && this.interests.delete(handle));
      x.request(context) || this.requests.answer(context, new ServerError("", 1));
    }
  }
  zones(handle, parent, zones) {
    return checkParent(parent), zones = zones.map(checkZone).sort((a, b) => a - b), checkSize("The interest", 18 + 5 * zones.length), (context) => zones.reduce((w, z) => w.int(z), this.line.frame(200 /* AddInterest */, 4).int(context).int(handle).id(parent).array(zones.length));
  }
  async interest(wish) {
    let handle = this.handle = this.handle % 32767 + 1, ask = async (request) => {
      await this.requests.done(request), this.interests.set(handle, { request, session: this.session });
    };
    return await ask(wish(handle)), {
      alter: async (parent, ...zones) => ask(this.zones(handle, parent, zones)),
      close: () => (this.interests.delete(handle), this.requests.done((context) => this.line.frame(203 /* RemoveInterest */, 2).int(context).int(handle)))
    };
  }
};

// src/entry.ts
var newer = (a, b) => a - b << 16 >> 16 > 0;
function fresh(e, f, serial) {
  return newer(serial, e.heard.get(f) ?? e.serial) ? (e.heard.set(f, serial), !0) : !1;
}

// src/prediction.ts
function hold(e, f, v) {
  let p = e.pending.get(f) ?? { count: 0, truth: f ? e.o[f.name] : { parent: e.o.parent, zone: e.o.zone } };
  p.count++, e.pending.set(f, p), f ? e.o[f.name] = v : Object.assign(e.o, v);
}
function release(view, e, f, truth, now) {
  let p = e.pending.get(f);
  p && (truth.has(f) && (!f?.latest || !now || fresh(e, f, now)) && (p.truth = truth.get(f)), !(--p.count > 0) && (e.pending.delete(f), f ? view.show(e, f, p.truth, !1) : view.moved(e, p.truth)));
}

// src/latest.ts
var repeatAfter = 200, datagram = 1100, Latest = class {
  constructor(line, view) {
    this.line = line;
    this.view = view;
  }
  line;
  view;
  /** Counters of latest values, by object, for when it comes back. */
  counters = /* @__PURE__ */ new Map();
  repeating = !1;
  set(e, list) {
    for (let x of list) {
      let before = e.sent.find((s) => s.f === x.f && !s.past);
      before ? (before.past = !0, e.o[x.f.name] = x.v) : hold(e, x.f, x.v);
      let serial = (this.counters.get(e.o.id) ?? 0) + 1 & 65535;
      this.counters.set(e.o.id, serial), e.sent.push({ ...x, serial, at: performance.now() });
    }
    e.sent = e.sent.slice(-64);
    let grams = this.line.datagrams && !e.streaming && !e.sent.some((x) => x.streamed && !x.past), w = new Writer();
    for (let x of e.sent)
      x.past || x.streamed || !this.line.open || (!grams || w.length + x.b.length > datagram ? this.stream(e, x) : this.latest(w.array(5).int(111 /* SetLatest */), e, x));
    w.length && this.line.datagram(w.take()), this.repeating || this.repeat();
  }
  latest(w, e, x) {
    w.int(e.ref).int(x.serial).int(x.f.n).raw(x.b);
  }
  stream(e, x) {
    x.streamed = !0, this.latest(this.line.frame(111 /* SetLatest */, 4), e, x);
  }
  /** Sends again on the stream what may have been lost. */
  repeat() {
    this.repeating = !1;
    for (let e of this.view.objects.values())
      for (let x of e.sent)
        x.past || x.streamed || (this.line.open && performance.now() - x.at >= repeatAfter ? this.stream(e, x) : this.repeating = !0);
    this.repeating && setTimeout(() => this.repeat(), repeatAfter / 4);
  }
  done(e, serial, now) {
    let done = e.sent.filter((x) => !newer(x.serial, serial));
    e.sent = e.sent.filter((x) => newer(x.serial, serial));
    for (let x of done) {
      let truth = new Map(x.serial === serial ? [[x.f, x.v]] : []);
      x.past || release(this.view, e, x.f, truth, now);
    }
  }
  /** Takes back a value that the server refused. */
  refused(e, serial, error, r) {
    let x = e.sent.find((x2) => x2.serial === serial);
    if (!x || x.past) return;
    x.past = !0, place(r);
    let truth = /* @__PURE__ */ new Map();
    fields(e, r, (f, v) => truth.set(f, v)), release(this.view, e, x.f, truth, r.int()), console.warn(`otpd: set ${x.f.name} of ${e.kind.name}:`, error.message);
  }
};

// src/link.ts
var patience = 3e3, goodbye = 500;
async function dial(url, carrier, ears) {
  let at = new URL(url, globalThis.location?.href), plain2 = at.protocol === "http:", info = plain2 ? await (await fetch(new URL("client.json", at))).json() : { addr: at.host };
  if (carrier !== "websocket" && "WebTransport" in globalThis)
    try {
      return await webTransport(info, ears);
    } catch (e) {
      if (carrier) throw e;
    }
  return webSocket(`${plain2 ? "ws" : "wss"}://${info.addr}/`, ears);
}
async function webTransport(info, ears) {
  let pinned = info.pin && { serverCertificateHashes: [{ algorithm: "sha-256", value: unhex(info.pin) }] }, session = new WebTransport(`https://${info.addr}/`, pinned || {}), late = setTimeout(() => session.close(), patience);
  session.closed.catch(() => {
  }), await session.ready.finally(() => clearTimeout(late));
  let stream = await session.createBidirectionalStream(), out = stream.writable.getWriter(), { datagrams } = session, grams = (datagrams.createWritable?.() ?? datagrams.writable).getWriter(), open = !0, closed = (reason, text2) => {
    open && ears.closed(reason, text2), open = !1;
  }, listen = async (from, hear) => {
    let reader = from.getReader();
    for (let r; !(r = await reader.read()).done; ) hear(r.value);
  }, over = () => session.closed.then((i) => closed(i.closeCode ?? 0, i.reason ?? ""), (e) => closed(0, String(e)));
  return listen(stream.readable, (b) => ears.stream(b)).then(over, over), listen(datagrams.readable, (b) => ears.datagram(b)).catch(() => {
  }), {
    carrier: "webtransport",
    send: (b) => {
      out.write(b).catch(() => {
      });
    },
    sendDatagram: (b) => {
      grams.write(b).catch(() => {
      });
    },
    // What was written before goes out first.
    close: () => {
      Promise.race([out.close().catch(() => {
      }), new Promise((resolve) => setTimeout(resolve, goodbye))]).then(() => session.close());
    }
  };
}
var closeCode = 4e3;
function webSocket(url, ears) {
  return new Promise((resolve, reject) => {
    let socket = new WebSocket(url);
    socket.binaryType = "arraybuffer", socket.onmessage = (m) => ears.stream(new Uint8Array(m.data));
    let late = setTimeout(() => socket.close(), patience);
    socket.onerror = () => reject(new Error(`${url} does not answer`)), socket.onopen = () => {
      clearTimeout(late), socket.onerror = null, resolve({ carrier: "websocket", send: (b) => socket.send(b), close: () => socket.close() });
    }, socket.onclose = (e) => ears.closed(Math.max(0, e.code - closeCode), e.reason);
  });
}

// src/time.ts
var Clock = class {
  low = -1 / 0;
  high = 1 / 0;
  at = 0;
  /** How often a clock was seen to jump. */
  jumps = 0;
  /** Takes in: a ping left at t1 and was answered at t4 by the local clock, and came at t2 and left at t3 by the server's. */
  sample(t1, t2, t3, t4) {
    if (t4 < t1 || t3 < t2) return;
    let wide = (t4 - this.at) * 5e-5, low = Math.max(t3 - t4, this.low - wide), high = Math.min(t2 - t1, this.high + wide), jumped = low > high;
    jumped && this.jumps++, this.low = jumped ? t3 - t4 : low, this.high = jumped ? t2 - t1 : high, this.at = t4;
  }
  /** The server's time at a local one; before the first sample the local clock's. */
  time(local) {
    return local + (this.high === 1 / 0 ? performance.timeOrigin : (this.low + this.high) / 2);
  }
}, Smoother = class {
  /**
   * @param between the place at f, from 0 to 1, on the way from a to b; a little above 1 when the next sample is late.
   * @param delay how late the object is shown.
   */
  constructor(between, delay = 200) {
    this.between = between;
    this.delay = delay;
  }
  between;
  delay;
  samples = [];
  /** Puts the object to a place where it stands. */
  set(at, v) {
    this.samples = [{ at, v }];
  }
  /** Takes in where the object was at a time. What comes late, twice or out of order changes nothing wrong. */
  add(at, v) {
    let i = this.samples.findIndex((s) => s.at >= at);
    i < 0 ? this.samples.push({ at, v }) : i > 0 && this.samples[i].at > at && this.samples.splice(i, 0, { at, v }), this.samples.length > 32 && this.samples.shift();
  }
  /** Where the object is to be shown at a time of the server; undefined before the first sample. */
  at(now) {
    let t = now - this.delay;
    for (; this.samples.length > 2 && this.samples[1].at <= t; ) this.samples.shift();
    let [a, b] = this.samples;
    if (!a || !b || t <= a.at) return a?.v;
    let from = b.at - a.at > 5 * this.delay ? b.at - this.delay : a.at;
    if (t <= b.at) return this.between(a.v, b.v, Math.max(0, (t - from) / (b.at - from)));
    let late = t - b.at, ahead = Math.min(late, this.delay, Math.max(0, 6 * this.delay - late));
    return ahead > 0 ? this.between(a.v, b.v, 1 + ahead / (b.at - from)) : b.v;
  }
};

// src/line.ts
var doubtAfter = 500, dialEvery = 250, dialHard = 5e3, dialRarely = 2e3, transportEvery = 1e3, moveBack = 1e4, grace = 5e3, Line = class {
  // when to dial again
  constructor(url, schema, only, ends) {
    this.url = url;
    this.schema = schema;
    this.only = only;
    this.ends = ends;
  }
  url;
  schema;
  only;
  ends;
  clock = new Clock();
  carrier = "websocket";
  /** The session is on this connection. */
  open = !1;
  /** The agent has the session, or had it when the connection was lost. Until then frames wait: a hello comes first. */
  begun = !1;
  link;
  pass = { id: "", token: "", linger: 0, beat: 2e3 };
  /** The agent's stream begins with the next connection. */
  anew = !1;
  /** A session takes the place of one that has ended. */
  again = !1;
  over = !1;
  out = new Writer();
  queued = 0;
  // frames in out
  sent = 0;
  // frames before these
  kept = [];
  // what the agent has not acknowledged
  received = 0;
  rest = new Uint8Array();
  heardAt = 0;
  doubtful = !1;
  doubting;
  leaving;
  timers = [];
  searching = !1;
  began = 0;
  // when the search did
  transport = 0;
  // when to try the next WebTransport
  best;
  // what carried the session first
  wait = dialEvery;
  next = 0;
  /** Makes the first connection. */
  async start() {
    this.use(await this.dial(this.only));
  }
  /** Comes back to the session of the page before. */
  resume(pass) {
    this.pass = pass, this.anew = !0, this.leave(), this.search();
  }
  /** Begins a new session in place of one that has ended. */
  restart() {
    this.drop(), clearTimeout(this.leaving), this.link?.close(), this.link = void 0, this.pass.token = "", this.pass.url = void 0, this.begun = !1, this.queued = 0, this.out.take(), this.kept = [], this.again = !0, this.search();
  }
  close() {
    this.flush(), this.over = !0, this.drop(), clearTimeout(this.leaving), this.link?.close();
  }
  /** What brings a page back after a reload; undefined if nothing does. */
  get returns() {
    return this.pass.token ? this.pass : void 0;
  }
  /** Whether there was a session. */
  get known() {
    return !!this.pass.id;
  }
  /** Whether values can be sent that may be lost. */
  get datagrams() {
    return this.open && !!this.link.sendDatagram;
  }
  // Out.
  /** Begins a frame; its members follow. */
  frame(kind, members) {
    return this.queued++ || queueMicrotask(() => this.flush()), this.out.array(members + 1).int(kind);
  }
  datagram(b) {
    this.link.sendDatagram(b), this.expect();
  }
  /** Sends a hello, which comes before all other frames. */
  greet(w) {
    this.sent++, this.link.send(w.take());
  }
  flush() {
    if (!this.queued || !this.begun) return;
    let b = this.out.take();
    this.kept.push({ b, from: this.sent, end: this.sent += this.queued }), this.queued = 0, this.open && (this.link.send(b), this.expect());
  }
  acknowledged(frames) {
    this.kept = this.kept.filter((x) => x.end > frames);
  }
  ping() {
    return this.frame(115 /* Ping */, 1).int(Math.round(performance.now() * 1e3));
  }
  /** Asks for the agent's time: some times at the start, then every five seconds. */
  tick(left) {
    this.datagrams ? this.datagram(new Writer().array(2).int(115 /* Ping */).int(Math.round(performance.now() * 1e3)).take()) : this.ping(), this.timers[0] = setTimeout(() => this.tick(left - 1), left > 0 ? 200 : 5e3);
  }
  /** Shows that the client is alive, and what it has received. */
  beat() {
    this.link.send(new Writer().array(2).int(5 /* Heartbeat */).int(this.received).take()), performance.now() - this.heardAt > 1e3 && this.ping(), this.timers[1] = setTimeout(() => this.beat(), this.pass.beat);
  }
  // In.
  hear(f) {
    clearTimeout(this.doubting), this.doubting = void 0, this.heardAt = performance.now(), this.doubtful && (this.doubtful = !1, this.open && this.ends.connected(!0));
    try {
      f();
    } catch (error) {
      console.error("otpd:", error), this.ends.fail(new ServerError(`what the server sent cannot be read: ${error.message}`, 0));
    }
  }
  stream(b) {
    let { link } = this;
    if (this.rest.length) {
      let both = new Uint8Array(this.rest.length + b.length);
      both.set(this.rest), both.set(b, this.rest.length), b = both;
    }
    let at = 0;
    for (let end; at < b.length && (end = skip(b, at)) > 0; at = end)
      if (this.received++, this.take(b.subarray(at, end)), this.over || this.link !== link) return;
    this.rest = b.slice(at);
  }
  take(b) {
    let r = new Reader(b);
    r.array();
    let kind = r.int();
    switch (kind) {
      case 2 /* Welcome */:
        return this.pass.id = r.id(), r.bytes(), r.int(), this.pass.beat = Math.min(2e3, r.int() / 3 || 2e3), this.carry(), this.ends.hear(kind, r);
      case 9 /* Token */:
        this.pass.token = hex(r.bytes()), this.pass.linger = r.int();
        return;
      case 8 /* Returned */: {
        this.received--, this.pass.token = hex(r.bytes());
        let had = r.int();
        this.anew && (this.sent = had), this.anew = !1, this.acknowledged(had);
        for (let x of this.kept) {
          let at = 0;
          for (let n = x.from; n < had; n++) at = skip(x.b, at);
          this.link.send(x.b.slice(at));
        }
        return this.carry();
      }
      case 24 /* Moving */: {
        this.received--;
        let to = new URL(this.url, globalThis.location?.href);
        return to.host = r.string(), this.pass.url = to.href, this.drop(!0), this.link.close(), this.link = void 0, void this.search();
      }
      case 4 /* Eject */: {
        let reason = r.int();
        return this.ends.ended(new ServerError(r.string(), 0, reason));
      }
      case 6 /* Acknowledged */:
        return this.acknowledged(r.int());
      case 116 /* Pong */: {
        let [t1, t2, t3] = [r.int() / 1e3, Number(r.bigint()) / 1e6, Number(r.bigint()) / 1e6];
        return this.clock.sample(t1, t2, t3, performance.now());
      }
    }
    this.ends.hear(kind, r);
  }
  // Connections.
  /** The session goes on, on the present connection. */
  carry() {
    this.open = this.begun = !0, clearTimeout(this.leaving), this.began = 0, this.wait = dialEvery, this.beat(), this.tick(5), this.best ??= this.carrier, this.best !== this.carrier && this.best === "webtransport" && (this.timers[2] = setTimeout(() => this.attempt(!0), moveBack)), this.flush(), this.ends.connected(!0);
  }
  async dial(carrier) {
    let link, mine = (f) => {
      link && link === this.link && !this.over && f();
    };
    return link = await dial(this.pass.url ?? this.url, carrier, {
      stream: (b) => mine(() => this.hear(() => this.stream(b))),
      datagram: (b) => mine(() => this.hear(() => {
        for (let at = 0, end; at < b.length && (end = skip(b, at)) > 0; at = end) this.take(b.subarray(at, end));
      })),
      closed: (reason, text2) => mine(() => this.lost(reason, text2))
    }), link;
  }
  /** Moves to another connection, and asks for the session there. */
  use(link) {
    this.drop(!0), this.link?.close(), this.link = link, this.carrier = link.carrier;
    let { id, token } = this.pass;
    if (token) {
      let w = new Writer().array(this.anew ? 6 : 4).int(7 /* Return */).id(id).bytes(unhex(token)).int(this.received);
      link.send((this.anew ? w.bool(!0).bytes(unhex(this.schema)) : w).take());
    } else
      this.sent = this.received = 0, this.ends.hello();
    this.expect();
  }
  lost(reason, text2) {
    this.drop(), this.link = void 0, reason || !(this.pass.token || this.again) ? this.ends.ended(new ServerError(text2 || "the connection is lost", 0, reason)) : this.search();
  }
  /** The session has no connection any more. If it has the next one already, the game need not hear of it. */
  drop(quietly = !1) {
    this.timers.forEach(clearTimeout), clearTimeout(this.doubting), this.doubting = void 0, this.doubtful = !1, this.rest = new Uint8Array(), this.open && (this.open = !1, !this.over && (this.leave(), quietly || this.ends.connected(!1)));
  }
  /** Gives the session up when the agent has done so. */
  leave() {
    this.leaving = setTimeout(() => this.ends.ended(new ServerError("the connection is lost", 0)), this.pass.linger + grace);
  }
  /** Notes that something was sent which the agent answers. */
  expect() {
    this.doubting ??= setTimeout(() => {
      this.open && this.ping(), this.doubting = setTimeout(() => {
        this.doubtful = !0, this.begun && this.ends.connected(!1), this.search();
      }, doubtAfter);
    }, doubtAfter);
  }
  get needs() {
    return !this.over && (!this.link || this.doubtful) && !!(this.pass.token || this.again);
  }
  /** Dials until there is a connection that answers. */
  async search() {
    if (!this.searching) {
      for (this.searching = !0; this.needs; ) {
        let now = performance.now();
        now >= this.next && (this.began ||= now, now - this.began > dialHard && (this.wait = Math.min(2 * this.wait, dialRarely)), this.next = now + this.wait * (0.5 + Math.random()), this.attempt()), await new Promise((resolve) => setTimeout(resolve, this.next - now));
      }
      this.searching = !1;
    }
  }
  /** Makes a connection, and moves there if that is still needed; or better. */
  async attempt(better = !1) {
    let now = performance.now(), transport = (this.only ?? this.best) !== "websocket" && now >= this.transport;
    if (transport) this.transport = now + transportEvery;
    else if (this.only === "webtransport" || better) return;
    try {
      let link = await this.dial(transport ? "webtransport" : "websocket");
      this.needs || better && this.open && link.carrier !== this.carrier ? this.use(link) : link.close();
    } catch {
    }
  }
};

// src/requests.ts
var Requests = class {
  /** The number of the last request. */
  context = 0;
  /** Why the world is closed, once it is. */
  over;
  waiting = /* @__PURE__ */ new Map();
  /** A number for a request, whose answer `done` gets. */
  ask(done) {
    let context = this.context = this.context + 1 >>> 0 || 1;
    return this.waiting.set(context, done), this.over && queueMicrotask(() => this.answer(context, this.over)), context;
  }
  answer(context, error, r) {
    let done = this.waiting.get(context);
    this.waiting.delete(context), done?.(error, r);
  }
  /** Asks for something, and waits until it is done. */
  done(request) {
    return new Promise((resolve, reject) => request(this.ask((error) => error ? reject(error) : resolve())));
  }
  /** Fails all that wait. */
  lose(why) {
    for (let context of [...this.waiting.keys()]) this.answer(context, why);
  }
};

// src/view.ts
var uberdogs = 2 ** 31, View = class {
  constructor(classes, listeners) {
    this.classes = classes;
    this.listeners = listeners;
  }
  classes;
  listeners;
  objects = /* @__PURE__ */ new Map();
  aliases = /* @__PURE__ */ new Map();
  entries = /* @__PURE__ */ new WeakMap();
  /** Who waits for another object of this client's own. */
  changes = [];
  /** Brings the objects up to date with the schemas, and returns the UberDOGs that the server has. */
  adopt() {
    let { schema, server } = this.classes;
    for (let e of this.objects.values()) this.defaults(e);
    for (let [id, type] of Object.entries(schema.uberdogs)) {
      let n = Number(id.slice(1)), old = this.aliases.get(uberdogs + n);
      old?.o.type !== type && (old && (old.unbound = !0), this.aliases.set(uberdogs + n, this.entry(id, this.classes.named(type), -n)));
    }
    return [...this.aliases.values()].filter((e) => e.ref < 0 && !(e.unbound = server.uberdogs[e.o.id] !== e.o.type)).map((e) => e.o);
  }
  all(type) {
    return [...this.objects.values()].filter((e) => e.entered && e.kind.is.includes(type)).map((e) => e.o);
  }
  /** Resolves when the client owns another object, or has lost all. */
  changed() {
    return new Promise((resolve) => this.changes.push(resolve));
  }
  /** All objects leave. */
  clear() {
    for (let e of [...this.objects.values()]) this.leave(e, !1);
    this.wake();
  }
  of(o) {
    let e = this.entries.get(o);
    if (!e || !o.here) throw new Error(`${o.type} ${o.id} has left`);
    return e;
  }
  /** Takes in a frame about objects. */
  hear(kind, r) {
    let about = () => this.aliases.get(r.int());
    switch (kind) {
      case 143 /* Enter */:
      case 173 /* EnterOwner */:
        return this.enter(r, kind === 173 /* EnterOwner */);
      case 19 /* Declare */: {
        let alias = r.int(), id = r.id(), kind2 = this.classes.kinds[r.int()];
        kind2 && (this.name(this.objects.get(id) ?? this.entry(id, kind2, alias), alias).told = !0);
        return;
      }
      case 25 /* Aliases */: {
        let old = new Map(this.aliases);
        for (let alias of old.keys()) alias < uberdogs && this.aliases.delete(alias);
        for (let n = r.array(); n > 0; n -= 2) {
          let e = old.get(r.int()), alias = r.int();
          e && this.aliases.set(e.ref = alias, e);
        }
        return;
      }
      case 132 /* Leave */:
      case 161 /* LeaveOwner */:
      case 20 /* Undeclare */: {
        let e = about();
        if (!e) return;
        if (e[kind === 132 /* Leave */ ? "seen" : kind === 161 /* LeaveOwner */ ? "owned" : "told"] = !1, e.o.owned = !!e.owned, !e.seen && !e.owned && !e.told) this.leave(e, kind !== 20 /* Undeclare */ && r.int() === 3);
        else if (kind === 161 /* LeaveOwner */) for (let f of e.kind.fields) f.hidden && this.heard(e, f, void 0, !1);
        return;
      }
      case 140 /* Location */: {
        let e = about();
        return e && this.moved(e, place(r));
      }
      case 120 /* Update */: {
        let e = about();
        return e && field(e, r.int(), r, (f, v) => f.latest || this.heard(e, f, v, !0));
      }
      case 112 /* Updates */: {
        let e = about();
        return e && fields(e, r, (f, v) => f.latest || this.heard(e, f, v, !0));
      }
      case 118 /* Values */: {
        let e = about();
        return e ? (e.serial = r.int(), fields(e, r, (f, v) => this.heard(e, f, v, !1))) : void 0;
      }
      case 110 /* Latest */: {
        let e = about(), serial = r.int();
        return e && field(e, r.int(), r, (f, v) => fresh(e, f, serial) && this.heard(e, f, v, !0));
      }
    }
  }
  entry(id, kind, ref) {
    let o = Object.assign(Object.create(kind.make), { id, type: kind.name, parent: "", zone: 0, owned: !1, here: !0 }), e = { o, kind, ref, life: 0n, serial: 0, heard: /* @__PURE__ */ new Map(), pending: /* @__PURE__ */ new Map(), sent: [], streaming: 0 };
    return this.entries.set(o, e), this.defaults(e), e;
  }
  /** Gives fields without a value their default, unless they are hidden from this client. */
  defaults(e) {
    for (let f of e.kind.fields)
      !f.kind && e.o[f.name] === void 0 && this.show(e, f, !f.hidden || f.hidden === "others" && e.owned ? zero(f) : void 0, !1);
  }
  name(e, alias) {
    return this.aliases.get(e.ref) === e && this.aliases.delete(e.ref), e.ref = alias, this.aliases.set(alias, e), this.objects.set(e.o.id, e), e;
  }
  /** An object comes into view, or into this client's hands, or is told once more. */
  enter(r, owner) {
    let alias = r.int(), id = r.id(), kind = this.classes.kinds[r.int()];
    if (!kind) return;
    let at = place(r), serial = r.int(), owned = owner || r.bool();
    r.array();
    let life = r.bigint();
    r.int(), r.int();
    let e = this.objects.get(id);
    e?.entered && e.life !== life && (this.leave(e, !0), e = void 0), e = this.name(e ?? this.entry(id, kind, alias), alias), e.life = life, e.serial = serial, e.heard.clear(), owner || (e.seen = !0), e.owned ||= owned, e.o.owned = e.owned, this.moved(e, at), fields(e, r, (f, v) => this.heard(e, f, v, !1)), owned && this.defaults(e), e.entered || (e.entered = !0, this.listeners.tell(e, "enter")), owned && this.wake();
  }
  wake() {
    this.changes.splice(0).forEach((f) => f());
  }
  leave(e, gone) {
    this.aliases.delete(e.ref), this.objects.delete(e.o.id), e.o.here = !1, e.entered && this.listeners.tell(e, "leave", gone);
  }
  moved(e, at) {
    let p = e.pending.get(null);
    p ? p.truth = at : (e.o.parent !== at.parent || e.o.zone !== at.zone) && (Object.assign(e.o, at), e.entered && this.listeners.tell(e, "move"));
  }
  /** Somebody else set a value, or sent an event. */
  heard(e, f, v, live) {
    let p = e.pending.get(f);
    f.kind ? this.listeners.tell(e, f.name, v) : p ? p.truth = v : this.show(e, f, v, live);
  }
  show(e, f, v, always) {
    let old = e.o[f.name];
    e.o[f.name] = v, e.entered && (always || !same(old, v)) && this.listeners.tell(e, f.name, v, old);
  }
};

// src/writes.ts
var Writes = class {
  constructor(line, requests, view, grids, latest) {
    this.line = line;
    this.requests = requests;
    this.view = view;
    this.grids = grids;
    this.latest = latest;
  }
  line;
  requests;
  view;
  grids;
  latest;
  /** Sends values, events included, and a move if there is one. */
  put(o, values, to) {
    let e = this.view.of(o), list = Object.entries(plain(values, "The argument with the values")).map(([name, v]) => encode(e, name, v)).sort((a, b) => a.f.n - b.f.n);
    if (to = to ? { parent: checkParent(to.parent), zone: checkZone(to.zone) } : this.grids.step(e, list.find((x) => x.f.position)?.v), to?.parent === o.id && refuse("The parent", o.id, "be another object than the one that moves"), to && !e.owned) throw new ServerError(`This client may not move a ${o.type} that it does not own.`, 11);
    if (checkSize(list.map((x) => `${o.type}.${x.f.name}`).join(" with "), list.reduce((n, x) => n + 3 + x.b.length, to ? 21 : -3)), !to && list.every((x) => x.f.latest))
      return this.latest.set(e, list), Promise.resolve();
    for (let x of e.sent) !x.streamed && !x.past && this.latest.stream(e, x);
    for (let x of list) x.f.kind || hold(e, x.f, x.v);
    to && hold(e, null, to), e.streaming++;
    let result = new Promise((resolve, reject) => {
      let context = this.requests.ask((error, r) => {
        e.streaming--;
        let truth = new Map(error ? [] : [...list.map((x) => [x.f, x.v]), [null, to]]);
        if (error && r) {
          let at = place(r);
          at.parent && truth.set(null, at), fields(e, r, (f, v) => truth.set(f, v));
        }
        let now = r?.int() ?? 0;
        for (let f of [...list.filter((x) => !x.f.kind).map((x) => x.f), ...to ? [null] : []]) release(this.view, e, f, truth, now);
        error ? reject(error) : resolve();
      }), w = to ? this.line.frame(10 /* Move */, 4).int(context).int(e.ref).array(2).id(to.parent).int(to.zone) : this.line.frame(121 /* Set */, 3).int(context).int(e.ref);
      w.map(list.length);
      for (let x of list) w.int(x.f.n).raw(x.b);
    });
    return result.catch((error) => this.requests.over || console.warn(`otpd: set ${Object.keys(values)} of ${e.kind.name}:`, error.message)), result;
  }
};

// src/world.ts
var passing = [0, 1, 126, 128, 153, 155, 345, 346, 347, 348], soon = [15, 17, 18, 19, 21, 23, 24, 29], Session = class {
  /** @internal */
  constructor(url, schema, options, follows) {
    this.options = options;
    this.closed = new Promise((resolve) => this.end = resolve), this.line = new Line(url, schema.hash, this.options.carrier, {
      hello: () => this.hello(!1),
      hear: (kind, r) => this.hear(kind, r),
      connected: (yes) => this.connected(yes),
      ended: (why) => this.ended(why),
      fail: (why) => this.fail(why)
    }), this.classes = new Classes(schema, follows, (o, f, arg) => f.kind === "call" ? this.calls.call(this.view.of(o), f, arg) : this.writes.put(o, { [f.name]: arg })), this.view = new View(this.classes, this.listeners), this.interests = new Interests(this.line, this.requests, this.view), this.latest = new Latest(this.line, this.view), this.writes = new Writes(this.line, this.requests, this.view, this.grids, this.latest), this.calls = new Calls(this.line, this.requests, this.view, this.listeners), this.adopt(schema);
  }
  options;
  /** The account that is logged in, or ''. */
  account = "";
  /** Resolves when the session has ended, with the reason. */
  closed;
  line;
  online = !0;
  /** How many sessions there were before this one. */
  before = 0;
  /** The page was reloaded, and does not know yet who it is. */
  reloaded = !1;
  classes;
  view;
  interests;
  latest;
  writes;
  calls;
  requests = new Requests();
  listeners = new Listeners();
  grids = new Grids();
  end;
  ready;
  /** @internal Connects, or comes back to the session of the page before it was reloaded. */
  async start(url) {
    let ready = new Promise((resolve, reject) => this.ready = (e) => e ? reject(e) : resolve());
    ready.catch(() => {
    });
    let saved = this.keep(`otpd ${url}`);
    saved ? (this.reloaded = !0, this.requests.context = saved.context, this.classes.number(saved.names), this.line.resume(saved)) : await this.line.start(), await ready;
  }
  /**
   * Has the tab remember the session when the page goes, and gives what it remembers. A copy of the tab does not get it. Without a login
   * function the session ends with the page, which will log in again.
   */
  keep(key) {
    try {
      let saved = sessionStorage.getItem(key);
      return sessionStorage.removeItem(key), addEventListener("pagehide", (e) => {
        let { returns } = this.line;
        this.options.login ? returns && sessionStorage.setItem(key, JSON.stringify({ ...returns, context: this.requests.context, names: this.classes.kinds.map((k) => k?.name) })) : e.persisted || this.close();
      }), this.options.login && saved && JSON.parse(saved);
    } catch {
      return;
    }
  }
  /** How it is connected. */
  get carrier() {
    return this.line.carrier;
  }
  get clock() {
    return this.line.clock;
  }
  /** The server's time in milliseconds since 1970. */
  now() {
    return this.clock.time(performance.now());
  }
  /** Says what to do when something happens to objects of a class, or of one that inherits from it. Those that are here enter now. */
  on(type, handlers) {
    let fields2 = this.classes.named(type)?.named;
    for (let name in handlers)
      fields2 && (fields2.has(name) || "enter leave move".includes(name)) || console.warn(`${type} has no field ${name}`);
    this.listeners.add(type, handlers);
    let enter = handlers.enter;
    for (let o of this.view.all(type)) o.here && run(() => enter?.(o));
  }
  /** All objects of a class that are here. */
  all(type) {
    return this.view.all(type);
  }
  /** The object with that id, if it is here. */
  find(id) {
    return this.view.objects.get(id)?.o;
  }
  /** Waits for an object of this client's own: its avatar. */
  async own(type) {
    for (; ; ) {
      let mine = this.view.all(type).find((o) => o.owned);
      if (mine) return mine;
      if (this.requests.over) throw this.requests.over;
      await this.view.changed();
    }
  }
  /** Shows what is in some zones. Resolves when all that is there has entered. */
  async open(parent, ...zones) {
    return this.interests.open(parent, zones);
  }
  /**
   * Shows what is around an object of this client's own, wherever it goes: on a grid the cells around it. With outer the same around so
   * many of the parents above: the street around a tavern.
   */
  async follow(o, outer = 0) {
    return this.interests.follow(o, outer);
  }
  /**
   * Sets fields of an object: all, or none. They have their new values at once, and the old ones again if the server refuses. An object
   * whose position has left its cell is moved to the next one.
   */
  set(o, values) {
    return this.writes.put(o, values);
  }
  /** Moves an object to another zone, through a door say, and sets fields with that. */
  move(o, parent, zone, values = {}) {
    return this.writes.put(o, values, { parent, zone });
  }
  /** Says that the game has let this client set fields of an object that it otherwise may not. Returns it with a type that allows that. */
  allow(o, ...names) {
    return this.view.of(o).granted = names, o;
  }
  /** Says goodbye. */
  close() {
    this.requests.over || this.line.frame(3 /* Disconnect */, 0), this.fail(new ServerError("closed", 0));
  }
  hello(early) {
    let { schema, server, follows } = this.classes;
    !early && server !== schema && schema.anonymous && this.adopt(schema);
    let hash = early || schema.anonymous ? unhex(schema.hash) : new Uint8Array(32), w = new Writer().array(7).int(1 /* Hello */).string(this.options.version ?? "").bytes(hash);
    this.line.greet(w.string(this.options.meta ?? "").bool(early).bool(!1).int(50 | (this.options.draining ? 4 : 0) | (early || follows ? 64 : 0)));
  }
  /** Takes in the server's schema. Returns false if the session has ended because of it. */
  adopt(server) {
    let why = this.classes.adopt(server);
    for (let o of this.view.adopt().reverse()) this[o.type] = o;
    return why && this.ended(new ServerError(`The server's schema is incompatible with the client's: ${why}`, 0, this.classes.follows ? 126 : 125)), !why;
  }
  hear(kind, r) {
    let about = () => this.view.aliases.get(r.int());
    switch (kind) {
      case 2 /* Welcome */:
        return void this.begin();
      case 15 /* Schema */: {
        let text2 = new TextDecoder().decode(r.bytes());
        if (text2[0] !== "{") this.classes.number([...text2.matchAll(/^dclass (\w+)/gm)].map((m) => m[1]));
        else if (!this.adopt(JSON.parse(text2))) return;
        return this.line.open ? void 0 : this.hello(!0);
      }
      case 14 /* State */:
        r.int(), this.account = r.id(), this.reloaded && this.ready();
        return;
      case 23 /* Draining */: {
        let until = r.int() / 1e6;
        return run(() => this.options.draining(until ? new Date(until) : void 0, r.string()));
      }
      case 113 /* Done */: {
        let context = r.int();
        return r.value(), this.requests.answer(context, null, r);
      }
      case 114 /* LatestDone */: {
        let e = about();
        return e && this.latest.done(e, r.int(), r.int());
      }
      case 13 /* Refused */: {
        let context = r.int(), e = about(), serial = r.int(), code = r.int(), error = new ServerError(r.string(), code);
        return context ? this.requests.answer(context, error, r) : e && this.latest.refused(e, serial, error, r);
      }
      case 12 /* Reply */:
      case 204 /* InterestDone */: {
        let context = r.int();
        kind === 204 /* InterestDone */ && r.int();
        let code = r.int(), text2 = r.string();
        return this.requests.answer(context, code ? new ServerError(text2, code) : null, r);
      }
      case 17 /* Called */:
        return void this.calls.called(r);
      case 21 /* Ground */:
        return this.grids.hear(r);
      case 25 /* Aliases */:
        this.line.frame(26 /* AliasesTaken */, 0);
    }
    this.view.hear(kind, r);
  }
  /** Begins a session: the player is logged in, and sees again what the session before has shown. */
  async begin() {
    let { before } = this;
    try {
      if (await this.options.login?.(this), before !== this.before) return;
      this.interests.reopen(), this.ready();
    } catch (error) {
      if (before !== this.before) return;
      if (before && soon.includes(error.code)) return void setTimeout(() => before === this.before && this.begin(), 500);
      this.ready(error), this.fail(error instanceof ServerError ? error : new ServerError(`login: ${error}`, 0));
    }
  }
  connected(yes) {
    yes !== this.online && run(() => this.options.connected?.(yes)), this.online = yes;
  }
  /** The server has ended the session. If the game can log in again, another one takes its place. */
  ended(why) {
    if (!this.options.login || !this.line.known || !(passing.includes(why.reason) || this.reloaded && why.reason === 125)) return this.fail(why);
    this.interests.session = ++this.before, this.reloaded = !1, this.line.restart(), this.connected(!1), this.lose(why);
  }
  fail(why) {
    this.requests.over || (this.requests.over = why, this.line.close(), this.ready(why), this.lose(why), this.end(why));
  }
  /** All that waits fails, and all objects leave. */
  lose(why) {
    this.account = "", this.grids.clear(), this.requests.lose(why), this.view.clear();
  }
};

// src/index.ts
var passing2 = [1, 126];
async function connect(url, schema, options = {}) {
  if (schema && !schema.classes) throw new TypeError("no schema");
  for (let wait = 50; ; wait *= 2) {
    let classes = schema ?? await (await fetch(new URL("schema.json", new URL(url, globalThis.location?.href)))).json(), session = new Session(url, classes, options, !schema);
    try {
      return await session.start(url), session;
    } catch (e) {
      if (!(e instanceof ServerError && passing2.includes(e.reason)) || wait > 3e3) throw e;
    }
    await new Promise((resolve) => setTimeout(resolve, wait));
  }
}
export {
  Clock,
  Reader,
  ServerError,
  Session,
  Smoother,
  Writer,
  connect,
  difference,
  read,
  write
};
