// test/conform/driver.ts
import { ServerError, Smoother, connect } from "@otpd/client";
import { predict, timelineOf } from "@otpd/client/predict";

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

// src/gauge.ts
var period = 250;
var periods = 16;
var maxAges = 512;
var ageSlack = 150;
var firstReserve = 100;
var maxReserve = 250;
var maxDelay = 1e3;
var maxShotAge = 450;
var Gauge = class {
  /** The current period: the ages of its samples, and their longest interval. */
  began = 0;
  arrivals = [];
  interval = 0;
  /** One number for each past period, oldest first, and what counts of them. */
  ages = [];
  reserves = [];
  usualAge;
  usualReserve = firstReserve;
  add(c, age, interval) {
    if (this.arrivals.length && c.local - this.began >= period) this.endPeriod();
    if (!this.arrivals.length) this.began = c.local;
    if (this.arrivals.length < maxAges) this.arrivals.push(clamp(age, 0, c.roundTrip + ageSlack));
    this.interval = Math.max(this.interval, interval);
  }
  /** How old a slow sample is when it arrives. */
  age(c) {
    return this.usualAge ?? c.roundTrip / 2;
  }
  delay(c) {
    const room = Math.max(maxShotAge - c.roundTrip / 2 - this.age(c), firstReserve);
    return Math.min(this.age(c) + Math.min(this.usualReserve, room), maxDelay);
  }
  endPeriod() {
    this.ages = [...this.ages, high(this.arrivals)].slice(-periods);
    this.reserves = [...this.reserves, Math.min(2 * this.interval, maxReserve)].slice(-periods);
    this.usualAge = high(this.ages);
    this.usualReserve = high(this.reserves);
    this.arrivals = [];
    this.interval = 0;
  }
};
function high(numbers) {
  return [...numbers].sort((a, b) => b - a)[numbers.length >> 3];
}
function clamp(n, min, max) {
  return Math.min(Math.max(n, min), max);
}

// src/track.ts
var pause = 250;
var firstStep = 50;
var rareFrom = 240;
var rareTo = 1250;
var rareLag = 1.5;
var rarePause = 2.5;
var boarding = 16;
var parentSlack = 200;
var maxSamples = 256;
var entrySlack = 100;
var longestFlight = 2e3;
var mergeTime = 100;
var shortestStep = 20;
var unmarked = -1;
var Track = class {
  /** @param parent the last that the server has named. */
  constructor(key, parent) {
    this.key = key;
    this.parent = parent;
  }
  key;
  parent;
  /** The object has left, and that was drawn. */
  left = false;
  ended = false;
  /** As the server tells it, if it does: 0 unless samples are rare. The caller keeps it current. */
  interval;
  /** Ascending by time; the first is no orphan. Empty while there is only a flight. */
  samples = [];
  gaps = [0, 0, 0];
  /** How much later than the others it is drawn; negative for the player's own projectile. */
  lag = 0;
  /** The local time at which the parent changed, or orphans began. */
  changed = 0;
  /** 1: a position has announced a parent that has not come; -1: a parent has come without one. */
  ahead = 0;
  flight;
  get newest() {
    return this.samples.at(-1);
  }
  /** It is a projectile whose object has not entered. */
  get unmatched() {
    return !this.samples.length;
  }
  /** The time between samples without losses and stops, or 0 if that is unknown. */
  get measured() {
    return Math.min(...this.gaps);
  }
  /** Its object may still turn out to be another projectile of its volley. */
  get undecided() {
    return !!this.flight?.undecided;
  }
  /**
   * It is a flight without an object. One whose object has left undecided may be that of a sibling, which takes it at
   * its first step.
   */
  get fliesAlone() {
    return this.unmatched || this.left && this.undecided;
  }
  launch(c, launch, others) {
    const siblings = others.filter((t) => t.flight?.volley === launch.volley && (t.unmatched || t.undecided));
    for (const t of siblings) t.flight.undecided = true;
    const times = { launched: c.local, expires: c.local + longestFlight, start: 0, age: 0, merged: 0 };
    this.flight = { ...launch, ...times, parent: this.parent, undecided: siblings.length > 0 };
  }
  /**
   * Takes the flight of its volley that is nearest to its first step, and that flight's key. The objects of a volley
   * enter in any order, and usually at one point.
   */
  chooseFlight(now, step, others) {
    const age = step.at - this.samples[0].at;
    if (age < shortestStep) return;
    const miss = ({ flight: f }) => f.apart(f.path(age), step.value);
    const siblings = others.filter((t) => t.undecided && t.flight.volley === this.flight.volley);
    const best = siblings.reduce((a, b) => miss(b) < miss(a) ? b : a, this);
    const { key, flight } = best;
    best.key = this.key;
    best.flight = this.flight;
    this.key = key;
    this.flight = { ...flight, undecided: false };
    this.joinFlight(now);
    best.joinFlight(now);
  }
  begin(now, parent, s) {
    this.parent = parent;
    this.samples = [{ ...s, parent, orphan: false, rare: 0 }];
    this.joinFlight(now);
  }
  add(c, now, s) {
    this.endWait(c);
    const { samples, newest: last } = this;
    const { teleports, input, value } = s;
    const { parent, orphan, rare } = last;
    const next = { at: Math.max(s.at, last.at), teleports, input, value, parent, orphan, rare };
    const jumps = s.teleports - last.teleports & 255;
    if (jumps) next.parent = this.parent;
    if (jumps >= boarding) this.ahead = Math.min(this.ahead + 1, 1);
    if (jumps >= boarding && this.parent === last.parent) {
      next.orphan = true;
      this.changed = c.local;
    }
    const stepped = next.at > last.at && !jumps;
    if (stepped) {
      const certain = this.interval !== void 0 || s.input !== void 0 && s.input - last.input >>> 0 <= 1;
      const gap = next.at - last.at;
      this.noteGap(certain && gap > rareFrom ? 0 : gap);
      next.rare = this.rareStep(gap);
    }
    if (now - this.lag > last.at && this.lag >= 0) {
      this.lag = Math.min(this.lag, this.wantedLag);
      if (stepped && next.rare) this.lag = Math.max(this.lag, now - (next.at - next.rare));
    }
    if (next.at === last.at && next.orphan === last.orphan) samples.pop();
    samples.push(next);
    while (samples.length > 2 && !samples[1].orphan) {
      if (samples.length <= maxSamples && samples[1].at >= now - this.lag) break;
      samples.shift();
    }
  }
  /** Takes in the object's parent, which travels apart from its positions. */
  move(c, parent) {
    if (parent === this.parent) return;
    this.parent = parent;
    this.changed = c.local;
    this.ahead = Math.max(this.ahead - 1, -1);
    if (!this.ahead || this.newest.orphan || this.newest.teleports === unmarked) this.adopt();
  }
  /** Keeps only the newest position, because the server's clock was set back. */
  forgetTimes() {
    if (this.fliesAlone) return;
    this.samples = [{ ...this.newest, at: 0, orphan: false }];
    this.flight = void 0;
  }
  advance(c, now, elapsed) {
    if (this.fliesAlone) return this.flyAlone(c, this.flight);
    this.endWait(c);
    if (!this.flight?.leads) this.lag += clamp(this.wantedLag - this.lag, -elapsed, elapsed / 2);
    if (this.flight) this.merge(this.flight, now, elapsed);
  }
  /** What to draw in the frame whose time is now. */
  at(now, between) {
    const f = this.flight;
    if (f && this.unmatched) return [this.parent, f.path(f.age)];
    const [parent, value] = this.onPath(now - this.lag, between);
    return [parent, f?.parent === parent ? between(f.path(f.age), value, f.merged) : value];
  }
  /** Follows the rule by which the server rewinds, except between rare samples. */
  onPath(at, between) {
    const { samples } = this;
    let i = samples.length - 1;
    while (i > 0 && (samples[i].at > at || samples[i].orphan)) i--;
    const a = samples[i];
    const b = samples[i + 1];
    if (!b || b.orphan || a.teleports !== b.teleports || a.parent !== b.parent) return [a.parent, a.value];
    const start = b.at - (b.rare || (b.at - a.at > pause ? firstStep : b.at - a.at));
    return [a.parent, at <= start ? a.value : between(a.value, b.value, (at - start) / (b.at - start))];
  }
  noteGap(gap) {
    const stopped = gap > Math.max(rareTo, rarePause * Math.min(this.measured, rareTo));
    this.gaps.shift();
    this.gaps.push(stopped ? 0 : gap);
  }
  /** The time between samples if they are rare, and else 0. */
  get rareInterval() {
    return this.interval ?? (this.measured > rareFrom ? this.measured : 0);
  }
  /** How much of a gap the step after it has taken, or 0 unless samples are rare. */
  rareStep(gap) {
    const rested = this.interval !== void 0 && gap > rarePause * this.interval;
    return !this.rareInterval || rested ? this.rareInterval : gap;
  }
  get wantedLag() {
    return rareLag * this.rareInterval;
  }
  /** Has the server's path go on from where the projectile is drawn. */
  joinFlight(now) {
    if (!this.flight || this.unmatched) return;
    this.lag = Math.min(0, now - this.samples[0].at - this.flight.age);
    this.flight.start = now - this.lag - this.flight.age;
  }
  /** Gives the present parent to the newest sample and all orphans. */
  adopt() {
    this.newest.parent = this.parent;
    for (let i = this.samples.length - 1; this.samples[i].orphan; i--) {
      Object.assign(this.samples[i], { parent: this.parent, orphan: false });
    }
  }
  endWait(c) {
    if (c.local - this.changed > 3 * c.roundTrip + parentSlack) this.adopt();
  }
  flyAlone(c, f) {
    if (f.used()) f.expires = Math.min(f.expires, c.local + 2 * c.roundTrip + entrySlack);
    f.age = c.local - f.launched;
    this.ended = c.local > f.expires;
  }
  /** Fades to the server's path, once that is known as far as the projectile has flown, or has ended. */
  merge(f, now, elapsed) {
    const known = this.newest.at;
    if (this.left && f.age >= known - f.start) {
      this.ended = true;
      return;
    }
    let at = now - this.lag;
    const reached = f.leads ? known < now - pause : known >= at || known < now;
    if (f.merged > 0 || this.left || reached) {
      f.undecided = false;
      f.merged += elapsed / mergeTime;
      at = Math.min(at, known);
    }
    f.age = Math.max(f.age, at - f.start);
    if (f.merged >= 1) this.flight = void 0;
  }
};

// src/playback.ts
var slewTime = 400;
var minSlew = 0.02;
var maxSlew = 0.5;
var clockJump = 1e3;
var longestFrame = 100;
var neglect = 2e3;
var Playback = class {
  now = 0;
  delay = 0;
  /** What is drawn, in the order of appearance. */
  tracks = [];
  started = false;
  local = 0;
  keys = 0;
  gauge = new Gauge();
  queue = [];
  /** They have entered, and wait in the queue. */
  coming = [];
  advance(c) {
    const elapsed = c.local - this.local;
    const before = this.now;
    this.advanceTime(c, elapsed);
    const previous = Math.max(before, this.now - longestFrame);
    for (let n = this.queue.length; n > 0 && this.queue.length; n--) {
      const next = this.queue[0];
      if ((next.at > this.now || next.after > previous) && !this.overdue(c)) break;
      this.queue.shift();
      next.run();
    }
    for (const t of this.tracks) t.advance(c, this.now, elapsed);
    this.tracks = this.tracks.filter((t) => !t.ended);
  }
  /** Whether the game has stopped drawing. The caller then calls `advance`, which bounds the queue. */
  overdue(c) {
    return this.queue.length > 0 && c.local - this.queue[0].queued > neglect;
  }
  later(c, run, after = 0) {
    this.queue.push({ at: this.moment(c), after, queued: c.local, run });
  }
  /** Starts the track of an object, or continues the one that `launch` has returned for it. */
  enter(c, parent, s, launched) {
    const t = launched ?? new Track(++this.keys, parent);
    t.begin(this.now, parent, this.dated(c, s));
    if (launched) return t;
    this.coming.push(t);
    this.later(c, () => this.tracks.push(this.coming.shift()));
    return t;
  }
  add(c, t, sample) {
    const s = this.dated(c, sample);
    const gap = s.at - t.newest.at;
    if (gap > 0 && t.undecided) t.chooseFlight(this.now, s, this.tracks);
    t.add(c, this.now, s);
    if (gap > 0 && gap <= rareFrom && t.measured > 0) this.gauge.add(c, c.server - s.at, t.measured);
  }
  /** Ends a track, once its last position has been drawn. */
  leave(c, t) {
    t.left = true;
    if (!t.fliesAlone) this.later(c, () => t.ended = true, t.newest.at);
  }
  /** Draws a projectile before the server has made it. */
  launch(c, parent, launch) {
    if (!this.started) this.advanceTime(c, 0);
    const t = new Track(++this.keys, parent);
    t.launch(c, launch, this.tracks);
    this.tracks.push(t);
    return t;
  }
  advanceTime(c, elapsed) {
    const wanted = c.server - this.gauge.delay(c);
    const off = wanted - (this.now + elapsed);
    if (this.started && Math.abs(off) <= clockJump) {
      const limit = elapsed * clamp(Math.abs(off) / slewTime, minSlew, maxSlew);
      this.now += elapsed + clamp(off, -limit, limit);
    } else {
      if (this.started && off < 0) this.forgetTimes();
      this.now = wanted;
    }
    this.started = true;
    this.local = c.local;
    this.delay = c.server - this.now;
  }
  /** Makes everything due, because the server's clock was set back. */
  forgetTimes() {
    for (const cue of this.queue) Object.assign(cue, { at: 0, after: 0 });
    for (const t of [...this.tracks, ...this.coming]) t.forgetTimes();
  }
  /** Estimates when the server has sent what arrives now. It errs on the early side. */
  moment(c) {
    return c.server - this.gauge.age(c);
  }
  /** Gives a sample without a credible time that of its arrival. */
  dated(c, s) {
    return s.at > 0 && s.at <= c.server + clockJump ? s : { ...s, at: this.moment(c) };
  }
};

// test/conform/playback.ts
function flightOf({ speed = 1, leads = false }) {
  return { path: (age) => age * speed, used: () => true, leads, volley: "", apart: (a, b) => Math.abs(a - b) };
}
function replay(cues) {
  const p = new Playback();
  const frames = [];
  let track;
  const launched = [];
  let ran = 0;
  for (const c of cues) {
    const sample = { at: c.at, teleports: c.teleports, input: c.input || void 0, value: c.x };
    const parent = String(c.parent);
    if (track && c.interval !== void 0) track.interval = c.interval;
    if (c.do === "launch") launched.push(p.launch(c, parent, flightOf(c)));
    else if (c.do === "enter") track = p.enter(c, parent, sample, launched.shift());
    else if (c.do === "add") p.add(c, track, sample);
    else if (c.do === "move") track.move(c, parent);
    else if (c.do === "leave") p.leave(c, track);
    else if (c.do === "later") p.later(c, () => ran++);
    else {
      p.advance(c);
      const drawn = p.tracks.flatMap((t) => [t.key, ...t.at(p.now, (a, b, f) => a + (b - a) * f)]);
      frames.push([p.now, ran, ...drawn.map(Number)]);
    }
  }
  return frames;
}

// test/conform/driver.ts
async function play(url, setup) {
  const schema = await (await fetch(new URL("schema.json", url.replace(/^ws/, "http")))).json();
  const socket = new WebSocket(url);
  const driver = new Driver(schema, setup, (m) => socket.readyState === WebSocket.OPEN && socket.send(JSON.stringify(m)));
  return new Promise((resolve, reject) => {
    const can = ["cancel", "patient", "send-rate", "draw", "ahead", "visit", "timeline", "timing", "rest"];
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
  bow;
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
      case "due": {
        const due = this.predicted.predictor.due();
        for (let n = due; n > 0; n--) this.predicted.predictor.input({ X: 0 });
        return due;
      }
      case "frame":
        this.predicted.predictor.due();
        return this.run({ ...c, do: "predicted" });
      case "predicted":
        return { X: this.predicted.predictor.value.X, used: this.predicted.kart.Ride.Input, corrections: this.predicted.corrections };
      case "playback":
        return replay(c.cues);
      case "drawn": {
        const timeline = timelineOf(this.world);
        if (c.advance) timeline.advance();
        const all = ["Archer", "Arrow"].flatMap((type) => timeline.draw(type, "Stance"));
        return all.map((d) => ({ id: d.object?.id, parent: d.parent, X: d.position.X }));
      }
      case "shoot":
        this.bow ??= predict(this.world, this.find(c.id), "Stance", (stance) => stance, { ease: 36e5 });
        this.bow.input({});
        for (let i = 1; i <= (c.arrows ?? 1); i++) this.bow.launch("Arrow", () => ({ X: -i, Y: 0 }));
        return;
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
    world.on("Archer", {
      Shout(o, value) {
        timelineOf(world).later(() => say({ saw: "event", id: o.id, field: "Shout", value }));
      }
    });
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
