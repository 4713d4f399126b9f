// test/conform/driver.ts
import { ServerError, Smoother, connect } from "@otpd/client";
import { predict } from "@otpd/client/predict";

// test/conform/json.ts
function each(t, v, convert, trims = false) {
  if (t.is === "list") return v.slice(0, t.kind === "array" && trims ? t.max : void 0).map((x) => convert(t.of, x));
  if (t.is !== "map" && t.is !== "struct") return v;
  const typeOf = (key) => t.is === "map" ? t.of : t.of[key];
  return Object.fromEntries(Object.entries(v).filter(([key]) => !trims || typeOf(key)).map(([key, x]) => [key, convert(typeOf(key), x)]));
}
function fromJSON(t, v) {
  switch (t.is) {
    case "bigint":
      return /^-?\d+$/.test(String(v)) ? BigInt(String(v)) : Number(v);
    case "int":
    case "float32":
    case "float64":
    case "packed":
      return Number(v);
    case "bytes":
      return Uint8Array.from(String(v).slice(2).match(/../g) ?? [], (x) => parseInt(x, 16));
    case "time":
      return new Date(String(v));
    case "duration":
      return Number(v) / 1e6;
    case "id":
      return v === "none" ? "" : v;
    default:
      return each(t, v, fromJSON);
  }
}
function toJSON(t, v) {
  switch (t.is) {
    case "bigint":
    case "float32":
    case "float64":
      return Object.is(v, -0) ? "-0" : String(v);
    case "bytes":
      return "0x" + Array.from(v, (x) => x.toString(16).padStart(2, "0")).join("");
    case "time":
      return v.toISOString();
    case "duration":
      return String(BigInt(Math.round(v * 1e6)));
    case "id":
      return v || "none";
    default:
      return each(t, v, toJSON, true);
  }
}

// test/conform/driver.ts
async function play(url, setup) {
  const schema = await (await fetch(new URL("schema.json", url.replace(/^ws/, "http")))).json();
  const socket = new WebSocket(url);
  const driver = new Driver(schema, setup, (m) => socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(m)));
  return new Promise((resolve, reject) => {
    const can = ["cancel", "patient", "send-rate", "draw", "ahead", "visit"];
    if (setup.carrier === "webtransport") can.push("udp");
    socket.onopen = () => socket.send(JSON.stringify({ can }));
    socket.onmessage = (m) => {
      const c = JSON.parse(m.data);
      if (c.do === "exit") resolve(false);
      else void driver.answer(c);
    };
    socket.onclose = (e) => e.code === 1e3 ? resolve(true) : reject(new Error(`The connection to the suite has ended with code ${e.code}.`));
  }).finally(() => driver.close());
}
function describe(error) {
  if (!(error instanceof ServerError)) return { text: String(error) };
  return { text: error.message, code: error.code, reason: error.reason, until: Number(error.until ?? 0) / 1e3 };
}
var Driver = class {
  constructor(schema, setup, say) {
    this.schema = schema;
    this.setup = setup;
    this.say = say;
  }
  schema;
  setup;
  say;
  connected;
  interests = /* @__PURE__ */ new Map();
  predicted;
  failLogin = false;
  calls = new AbortController();
  client = new AbortController();
  async answer(c) {
    try {
      this.say({ n: c.n, ok: await this.run(c) ?? null });
    } catch (error) {
      this.say({ n: c.n, error: describe(error) });
    }
  }
  close() {
    this.client.abort();
  }
  get world() {
    if (!this.connected) throw new Error("The client is not connected.");
    return this.connected;
  }
  async run(c) {
    switch (c.do) {
      case "connect":
        return this.connect(c);
      case "fail-login":
        return void (this.failLogin = true);
      case "disconnect":
        return this.world.close();
      case "view":
        return this.view();
      case "open":
        return void this.interests.set(c.interest, await this.world.open(c.parent, ...c.zones));
      case "follow":
        return void this.interests.set(c.interest, await this.world.follow(this.find(c.id), c.outer));
      case "alter":
        return this.interests.get(c.interest).alter(c.parent, ...c.zones);
      case "close":
        return this.interests.get(c.interest).close();
      case "allow":
        return void this.world.allow(this.find(c.id), c.field);
      case "set": {
        const o = this.find(c.id);
        return this.wrote(this.world.set(o, this.values(o, c.values)));
      }
      case "move": {
        const o = this.find(c.id);
        return this.wrote(this.world.move(o, c.parent, c.zone, this.values(o, c.values ?? {})));
      }
      case "send": {
        const o = this.find(c.id);
        return this.wrote(o[c.field](fromJSON(this.field(o, c.field).type, c.value)));
      }
      case "call": {
        const o = this.find(c.id);
        const f = this.field(o, c.field);
        return toJSON(f.reply, await o[c.field](fromJSON(f.type, c.value), { signal: this.calls.signal, timeout: c.timeout }));
      }
      case "cancel":
        this.calls.abort();
        return void (this.calls = new AbortController());
      case "predict": {
        const kart = this.find(c.id);
        const predictor = predict(this.world, kart, "Ride", (ride, pedal) => ({ X: ride.X + pedal.X / 10 }), {
          corrected: () => this.predicted.corrections++,
          sendRate: c.rate ?? 0
        });
        return void (this.predicted = { kart, predictor, corrections: 0 });
      }
      case "input":
        return c.inputs.forEach((pedal) => this.predicted.predictor.input(pedal));
      case "frame":
        this.predicted.predictor.due();
        return this.run({ ...c, do: "predicted" });
      case "predicted":
        return { X: this.predicted.predictor.value.X, used: this.predicted.kart.Ride.Input, corrections: this.predicted.corrections };
      case "smooth": {
        const smoother = new Smoother((a, b, f) => a + (b - a) * f);
        c.samples.forEach(([at, v], i) => i ? smoother.add(at, v) : smoother.set(at, v));
        return c.at.map((now) => smoother.at(now));
      }
      case "draw": {
        const smoother = new Smoother((a, b, f) => a + (b - a) * f, void 0, c.fixed ? {} : { adaptive: true });
        if (c.ahead) smoother.ahead = c.ahead;
        const places = [];
        for (const [i, [at, v]] of c.events.entries()) {
          if (v === void 0) places.push(smoother.at(at));
          else if (i) smoother.add(at, v);
          else smoother.set(at, v);
        }
        return places;
      }
      default:
        throw new Error(`The driver has no command ${c.do}.`);
    }
  }
  /** It needs no pin: over http: the library asks the daemon for that. */
  async connect(c) {
    const login = async (world) => {
      if (this.failLogin) {
        this.failLogin = false;
        throw new TypeError("Failed to fetch");
      }
      await world.Gate.Login("ann");
      this.say({ saw: "login" });
    };
    this.connected = await connect(c.addresses.map((a) => `http://${a}`), this.setup.askSchema ? null : this.schema, {
      version: c.version,
      carrier: c.any ? void 0 : this.setup.carrier,
      signal: this.client.signal,
      login: c.login ? login : void 0,
      connected: (value) => this.say({ saw: "connected", value })
    });
    void this.world.closed.then((why) => this.say({ saw: "closed", error: describe(why) }));
    this.listen();
  }
  listen() {
    const { world, say } = this;
    for (const type of ["Avatar", "Bell"]) {
      world.on(type, {
        enter: (o) => say({ saw: "enter", id: o.id }),
        leave: (o, gone) => say({ saw: gone ? "delete" : "leave", id: o.id })
      });
    }
    for (const type of ["Avatar", "Bell", "Gong", "Board"]) {
      for (const f of this.fields(type).filter((f2) => f2.line && (!f2.kind || f2.kind === "event"))) {
        world.on(type, { [f.name]: (o, v) => say({ saw: f.kind ?? "field", id: o.id, field: f.name, value: toJSON(f.type, v) }) });
      }
    }
    for (const f of this.fields("Chest").filter((f2) => f2.type.of)) {
      const json = (v) => v === void 0 ? v : toJSON(f.type.of, v);
      world.on("Chest", {
        [`${f.name}Entry`]: (o, key, now, old) => say({ saw: "entry", id: o.id, field: f.name, key, value: json(now), old: json(old) })
      });
    }
    world.on("Avatar", {
      Ask(o, value) {
        say({ saw: "event", id: o.id, field: "Ask", value });
        if (value === "fail") throw new Error("the player says no");
        return `${value}!`;
      }
    });
  }
  /** Reports a write if the server refuses it. The command does not wait for that. */
  wrote(write) {
    write.catch((error) => error.code && !error.unknown && this.say({ saw: "refused", value: error.code }));
  }
  view() {
    const objects = new Set(this.schema.classes.flatMap((c) => this.connected?.all(c.name) ?? []));
    return Array.from(objects, (o) => {
      const stored = this.fields(o.type).filter((f) => !f.kind && o[f.name] !== void 0);
      const values = Object.fromEntries(stored.map((f) => [f.name, toJSON(f.type, o[f.name])]));
      return { id: o.id, class: o.type, parent: o.parent || "none", zone: o.zone, owned: o.owned, values };
    });
  }
  find(id) {
    const uberdog = this.schema.uberdogs[id];
    const o = uberdog ? this.world[uberdog] : this.world.find(id);
    if (!o) throw new Error(`The object ${id} is not here.`);
    return o;
  }
  fields(type) {
    return this.schema.classes.find((c) => c.name === type).fields;
  }
  field(o, name) {
    return this.fields(o.type).find((f) => f.name === name);
  }
  values(o, values) {
    return Object.fromEntries(Object.entries(values).map(([name, v]) => [name, fromJSON(this.field(o, name).type, v)]));
  }
};

// test/conform/main.ts
var parallel = 6;
if (globalThis.document) {
  const query = new URLSearchParams(location.search);
  const carrier = query.get("carrier");
  while (await play(query.get("suite"), { carrier })) {
    if (carrier === "websocket") continue;
    location.reload();
    break;
  }
} else {
  await Promise.all(Array.from({ length: parallel }, async () => {
    while (await play(process.env.OTPD_CONFORM, { carrier: "websocket", askSchema: process.argv.includes("--ask-schema") })) ;
  }));
}
