var nt=[17,18,24],u=class extends Error{constructor(t,s,i=0){super(t||(s?`The server refused the request with code ${s}.`:i?`The server ended the session with r\
eason ${i}.`:"The connection to the server is lost."));this.code=s;this.reason=i}code;reason;name="ServerError";get unknown(){return nt.includes(this.code)}};function J(r){
return r instanceof u&&[15,16,17,18,19,21,23,24,28,29,30,33].includes(r.code)}var Z=r=>Array.from(r,e=>e.toString(16).padStart(2,"0")).join(""),x=r=>Uint8Array.from(r.match(/../g)??[],e=>parseInt(e,16)),X=new TextEncoder,rt=new TextDecoder(
"utf-8",{fatal:!0,ignoreBOM:!0}),v=class{constructor(e){this.b=e;this.view=new DataView(e.buffer,e.byteOffset,e.byteLength)}b;at=0;view;fail(e){throw new TypeError(
`byte ${this.at-1}: no ${e}`)}uint(e){let t=this.at;return this.at+=e,e===1?this.view.getUint8(t):e===2?this.view.getUint16(t):this.view.getUint32(t)}int(){let e=this.
uint(1);if(e<128)return e;if(e>=224)return e-256;if(e>=204&&e<=206)return this.uint(1<<e-204);if(e>=208&&e<=210){let t=32-(8<<e-208);return this.uint(1<<e-208)<<
t>>t}return this.at--,Number(this.bigint())}bigint(){let e=this.b[this.at];return e!==207&&e!==211?BigInt(this.int64()):(this.at+=9,e===207?this.view.getBigUint64(
this.at-8):this.view.getBigInt64(this.at-8))}int64(){let e=this.b[this.at];return(e>=128&&e<204||e===207||e>=211&&e<224)&&this.fail("int"),this.int()}float(){let e=this.
uint(1);return this.at+=e===202?4:8,e===202?this.view.getFloat32(this.at-4):e===203?this.view.getFloat64(this.at-8):this.fail("float")}bool(){let e=this.uint(1);
return e===195||e!==194&&this.fail("bool")}take(e){if(this.at+=e,this.at>this.b.length)throw new RangeError("cut short");return this.b.subarray(this.at-e,this.at)}string(){
let e=this.uint(1);return rt.decode(this.take(e>=160&&e<192?e&31:e>=217&&e<=219?this.uint(1<<e-217):this.fail("string")))}bytes(){let e=this.uint(1);return e===
192?new Uint8Array:this.take(e>=196&&e<=198?this.uint(1<<e-196):this.fail("bytes"))}array(){let e=this.uint(1);return e>>4===9?e&15:e===220||e===221?this.uint(2<<
e-220):this.fail("array")}map(){let e=this.uint(1);return e>>4===8?e&15:e===222||e===223?this.uint(2<<e-222):this.fail("map")}nil(){return this.b[this.at]!==192?
!1:(this.at++,!0)}id(){let e=Z(this.bytes());return/^0{16}/.test(e)?BigInt("0x"+e)?"#"+BigInt("0x"+e):"":e.replace(/^(.{8})(.{4})(.{4})(.{4})/,"$1-$2-$3-$4-")}value(){
let e=I(this.b,this.at);if(e<0)throw new RangeError("cut short");return this.take(e-this.at)}};function I(r,e){let t=s=>{let i=0;for(;s>0;s--)i=i*256+(r[e++]??NaN);
return i};for(let s=1;s>0;s--){let i=r[e++];if(i===void 0)return-1;if(!(i<128||i>=224||i>=192&&i<=195)){if(i<144)s+=2*(i&15);else if(i<160)s+=i&15;else if(i<192)
e+=i&31;else if(i<=198)e=t(1<<i-196)+e;else if(i===202||i===203)e+=i===202?4:8;else if(i>=204&&i<=211)e+=1<<(i&3);else if(i>=217&&i<=219)e=t(1<<i-217)+e;else if(i>=
220)s+=t(i&1?4:2)*(i>=222?2:1);else throw new TypeError(`byte ${i} begins no value`);if(!(e<=r.length))return-1}}return e}var g=class{b=new Uint8Array(256);view=new DataView(
this.b.buffer);n=0;get length(){return this.n}take(){let e=this.b.slice(0,this.n);return this.n=0,e}room(e){if(this.n+e>this.b.length){let t=new Uint8Array(2*(this.
n+e));t.set(this.b),this.b=t,this.view=new DataView(t.buffer)}return this.n+=e,this.n-e}raw(e){let t=this.room(e.length);return this.b.set(e,t),this}head(e,t,s){
let i=this.room(1+t);return this.b[i]=e,t===1?this.view.setUint8(i+1,s):t===2?this.view.setUint16(i+1,s):t===4&&this.view.setUint32(i+1,s),this}int(e){if(typeof e==
"number"&&!Number.isSafeInteger(e))throw new RangeError(`${e} is no whole number`);let t=Number(e);if(t>=0){if(t<128)return this.head(t,0,0);if(t<256)return this.
head(204,1,t);if(t<65536)return this.head(205,2,t);if(t<4294967296)return this.head(206,4,t)}else{if(t>=-32)return this.head(t&255,0,0);if(t>=-128)return this.head(
208,1,t);if(t>=-32768)return this.head(209,2,t);if(t>=-2147483648)return this.head(210,4,t)}let s=this.room(9);return this.b[s]=t<0?211:207,this.view.setBigInt64(
s+1,BigInt(e)),this}float(e,t){let s=this.room(1+t);return this.b[s]=t===4?202:203,t===4?this.view.setFloat32(s+1,e):this.view.setFloat64(s+1,e),this}bool(e){return this.
head(e?195:194,0,0)}nil(){return this.head(192,0,0)}string(e){let t=X.encode(e),s=t.length;return(s<32?this.head(160|s,0,0):s<256?this.head(217,1,s):s<65536?this.
head(218,2,s):this.head(219,4,s)).raw(t)}bytes(e){let t=e.length;return(t<256?this.head(196,1,t):t<65536?this.head(197,2,t):this.head(198,4,t)).raw(e)}array(e){
return e<16?this.head(144|e,0,0):e<65536?this.head(220,2,e):this.head(221,4,e)}map(e){return e<16?this.head(128|e,0,0):e<65536?this.head(222,2,e):this.head(223,
4,e)}id(e){if(!e)return this.nil();let t=(e[0]==="#"?BigInt(e.slice(1)).toString(16):e.replaceAll("-","")).padStart(32,"0");if(!/^[0-9a-f]{32}$/i.test(t))throw new TypeError(
`${e} is no id`);return this.bytes(Uint8Array.from(t.match(/../g),s=>parseInt(s,16)))}},Y=r=>parseInt(r.replace(/\D+/,""))/8;function w(r,e){switch(e.is){case"b\
ool":return r.bool();case"int":return r.int();case"bigint":return r.bigint();case"float32":case"float64":return r.float();case"string":return r.string();case"by\
tes":return r.bytes().slice();case"time":return new Date(Number(r.bigint()/1000000n));case"duration":return Number(r.bigint())/1e6;case"id":return r.id();case"p\
acked":return r.int()/e.scale;case"list":return Array.from({length:r.array()},()=>w(r,e.of));case"map":return Object.fromEntries(Array.from({length:r.map()},()=>[
r.string(),w(r,e.of)]));case"struct":{let t=Object.entries(e.of);if(!e.row){if(r.array()!==t.length)throw new TypeError("another struct");return Object.fromEntries(
t.map(([n,o])=>[n,w(r,o)]))}let s=r.bytes(),i=0;return Object.fromEntries(t.map(([n,o])=>{let a=Y(o.as),h=0;for(let l=a;l-- >0;)h=h*256+s[i+l];return i+=a,o.as[0]!==
"u"&&h>=2**(8*a-1)&&(h-=2**(8*a)),[n,h/o.scale]}))}}}var Ce=new WeakMap;function Fe({program:r,pattern:e},t){if(!r)return new RegExp(`^(?:${e})$`,"u").test(t);let s=Ce.get(r)??r.tests.map(n=>new RegExp(n,"uy"));Ce.
set(r,s);let i=new Set([0]);for(let n=0;i.size;n+=t.codePointAt(n)>65535?2:1){let o=new Set;for(let a of i){if(a<0)continue;let[h,...l]=r.steps[a],c=s[h];if(c.lastIndex=
n,c.test(t))for(let d of l)(c.lastIndex>n?o:i).add(d)}if(n===t.length)return i.has(-1);i=o}return!1}var We=65516,M=r=>Object.prototype.toString.call(r).slice(8,-1),qe=r=>M(r).endsWith("Array");function A(r,e,t){let s=typeof e=="string"?JSON.stringify(e.length>
40?e.slice(0,40)+"...":e):M(e)==="Date"?e.toJSON()??e:Object(e)===e?`this ${M(e)}`:String(e);throw new RangeError(`${r} cannot be ${s}: it must ${t}.`)}var je=(r,e)=>M(
r)==="Object"?r:A(e,r,"be a plain object");function O(r,e){if(e>We)throw new RangeError(`${r} cannot be sent: it takes ${e} bytes, and the limit is ${We}.`)}var Q=r=>r.
lo?[BigInt(r.lo),BigInt(r.hi)]:r.is==="bigint"||r.is==="duration"?[r.min??-(2n**63n),r.max??2n**64n-1n]:[r.min,r.max],Ee=r=>r.ints?.map(BigInt)??r.one,L=(r,e,t)=>(e===
void 0||r>=e)&&(t===void 0||r<=t),U=(r,e)=>r===void 0?e===void 0?"":` up to ${e}`:e===void 0?` from ${r} up`:` from ${r} to ${e}`;function Ge(r,e,t){let{mod:s}=r,
i=r.scale,n=r.as[0]==="u",o=2**(8*Y(r.as)-(n?0:1)),a=d=>Math.sign(d)*Math.round(Math.abs(d*i)),h=a(r.min??(n||s?0:-o/i)),l=r.max===void 0?(s?a(s):o)-1:a(r.max),
c=typeof e!="number"?NaN:s?a(e%s+(e%s<0?s:0))%a(s):a(e);return L(c,h,l)?c:A(t,e,`be a number${U(h/i,l/i)}`)}function T(r,e,t,s="The value"){let i=l=>A(s,t,l),[n,
o]=Q(e),a=(l,c)=>L(l,n,o)?l:i(`have a length${U(n,o)}${c}, not ${l}`),h=Ee(e);switch(h&&!h.some(l=>l==t)&&i(`be one of ${h.join(", ")}`),e.is){case"bool":typeof t!=
"boolean"&&i("be true or false"),r.bool(t);break;case"int":case"bigint":(typeof t=="bigint"||Number.isInteger(t))&&L(t,n,o)||i(`be a whole number${U(n,o)}`),typeof t==
"number"&&!Number.isSafeInteger(t)&&i("be a bigint, because a number this large is not exact"),r.int(t);break;case"float32":case"float64":{let l=e.is==="float32"?
Math.fround:Number;(typeof t!="number"||!L(l(t),e.min&&l(e.min),e.max&&l(e.max)))&&i(`be a number${U(n,o)}`),isFinite(t)&&!isFinite(l(t))&&i("fit into a float32"),
r.float(t,e.is==="float32"?4:8);break}case"string":typeof t!="string"&&i("be a string"),/\p{Cs}/u.test(t)&&i("be valid Unicode, without half of a surrogate pair"),
O(s,a(X.encode(t).length," bytes of UTF-8")),e.pattern&&!Fe(e,t)&&i(`match ${e.source??e.pattern}`),r.string(t);break;case"bytes":(!qe(t)||![...t].every(l=>Number.
isInteger(l)&&l>=0&&l<256))&&i("be a Uint8Array"),a(t.length," bytes"),r.bytes(t);break;case"time":(M(t)!=="Date"||!(Math.abs(+t)<=9223372036854))&&i("be a Date\
 from 1677-09-22 to 2262-04-11"),r.int(BigInt(+t)*1000000n);break;case"duration":{let l=Number.isFinite(t)?BigInt(Math.trunc(t))*1000000n+BigInt(Math.round(t%1*
1e6)):NaN;L(l,n,o)||i(`be a number of milliseconds${U(Number(n)/1e6,Number(o)/1e6)}`),r.int(l);break}case"id":(typeof t!="string"||!(/^#\d+$/.test(t)?BigInt(t.slice(
1))<2n**64n:/^(([\da-f]-?){32})?$/i.test(t)))&&i("be an id: a UUID, or # and a number"),r.id(t||"#0");break;case"packed":r.int(Ge(e,t,s));break;case"list":qe(t)||
i("be an array"),r.array(a(t.length,""));for(let l=0;l<t.length;l++)T(r,e.of,t[l],`${s}[${l}]`);break;case"map":{let l=Object.keys(je(t,s)).map(c=>[c,X.encode(c)]).
sort(([,c],[,d])=>ot(c,d));r.map(a(l.length," entries"));for(let[c]of l)T(r,e.key??{is:"string"},c,`A key of ${s}`),T(r,e.of,t[c],`${s}[${JSON.stringify(c)}]`);
break}case"struct":{let l=Object.entries(e.of);l.length&&Object(t)!==t&&i(`be an object with ${Object.keys(e.of).join(", ")}`);let c=[];e.row||r.array(l.length);
for(let[d,f]of l)if(!e.row)T(r,f,t[d],`${s}.${d}`);else for(let b=0,y=Ge(f,t[d],`${s}.${d}`);b<Y(f.as);b++,y>>=8)c.push(y);e.row&&r.bytes(Uint8Array.from(c))}}}
function C(r,e,t){let s=new g;return T(s,r,e,t),O(t,s.length),s.take()}var _=(r,e,t)=>w(new v(C(r,e,t)),r),ee=r=>_({is:"id"},r,"The parent")||A("The parent",r,"\
be the id of an object"),te=r=>_({is:"int",min:0,max:2**32-1},r,"A zone");function ot(r,e){let t=r.findIndex((s,i)=>s!==e[i]);return t<0?r.length-e.length:r[t]-
(e[t]??-1)}function R(r,e,t,s=!1){let i=r.kind.named.get(e);if(!i?.type||s!==(i.kind==="call"))throw new TypeError(`${r.kind.name} has no ${s?"call":"field"} ${e}.`);let n=`${r.
kind.name}.${e}`,o=r.kind.served.get(i.n);if(!o||r.unbound)throw new u(`The server's schema has no ${n}.`,o?23:4);if(i.send!=="all"&&!(i.send&&r.owned)&&!r.granted?.
includes(e))throw new u(`This client may not set or send ${n}.`,11);let a=C(o.type,t,n);return{f:i,v:w(new v(a),i.type),b:a}}function se(r,e,t){return!!r.kind.served.
get(e.n)?.keywords?.split(/\W+/).includes(t)}function P(r){return r.nil()?{parent:"",zone:0}:(r.array(),{parent:r.id(),zone:r.int()})}function S(r,e,t){for(let s=e.
nil()?0:e.map();s>0;s--)F(r,e.int(),e,t)}function F(r,e,t,s){let i=r.kind.number.get(e);if(i?.parts){t.array();for(let n of i.parts)F(r,n,t,s)}else i?s(i,t.nil()?
ie(i):w(t,i.type)):t.value()}function ie(r){return r.zero&&w(new v(x(r.zero)),r.type)}function ne(r,e){if(r===e||typeof r!="object"||typeof e!="object"||!r||!e)
return r===e;if(r instanceof Date)return r.getTime()===e.getTime();let t=Object.keys(r);return t.length===Object.keys(e).length&&t.every(s=>ne(r[s],e[s]))}function k(r,e){return r?new Promise((t,s)=>{let i=()=>s(r.reason);r.aborted&&i(),r.addEventListener("abort",i),e.then(t,s).finally(()=>r.removeEventListener("a\
bort",i))}):e}function j(r){return new Promise(e=>setTimeout(e,r))}var $e=2**31,re=class{context=0;over;waiting=new Map;get idle(){return!this.waiting.size}ask(e,t=!0,s=0){
let i=s+(this.context=this.context%($e-1)+1);return this.waiting.set(i,{done:e,lasts:t}),this.over&&queueMicrotask(()=>this.answer(i,this.over)),i}answer(e,t,s){
let i=this.waiting.get(e);this.waiting.delete(e),i?.done(t,s)}done(e,t=0){return new Promise((s,i)=>e(this.ask(n=>n?i(n):s(),!1,t)))}lose(e){let t=new u(`The se\
ssion ended before the answer came, so the outcome is unknown: ${e.message}`,18,e.reason);for(let[s,{lasts:i}]of Array.from(this.waiting))this.answer(s,i?t:e)}};var W=1e4,oe=class{constructor(e,t,s,i){this.line=e;this.requests=t;this.view=s;this.listeners=i}line;requests;view;listeners;async call(e,t,s,i){i?.throwIfAborted();
let{f:n,b:o}=R(e,t,s,!0);return k(i,new Promise((a,h)=>{let l=this.requests.ask((f,b)=>{clearTimeout(d),f?h(f):a(w(b,n.reply))}),c=()=>this.requests.answer(l,new u(
"No answer came, so the outcome is unknown.",18)),d=setTimeout(()=>d=setTimeout(c,this.line.resumesWithin),W);this.line.frame(11,5).int(l).int(e.ref).int(n.n).int(
W).raw(o)}))}async called(e){let t=e.int(),s=this.view.aliases.get(e.int()),i=s?.kind.number.get(e.int());e.int();try{if(!s||!i)throw new Error("The client does\
 not know the object.");let n=w(e,i.type),o=this.listeners.find(s,i.name);if(!o)throw new Error(`The client has no handler for ${s.kind.name}.${i.name}.`);let a=C(
s.kind.served.get(i.n).reply,await o[i.name](s.o,n),`The answer to ${s.kind.name}.${i.name}`);this.line.frame(18,4).int(t).int(0).string("").raw(a)}catch(n){let o=String(
n?.message??n).slice(0,1e3);this.line.frame(18,4).int(t).int(22).string(o).nil()}}};function Ae(r,e){let t=!!e.anonymous,s=(i,n,o)=>`${i} ${n} on the server and ${o} in this client`;for(let i of r.classes){let n=e.classes.find(h=>h.name===i.name);
if(!n)continue;let[o,a]=[i,n].map(h=>`[${(t?h.parents:h.is.slice(0,-1))??""}]`);if(o!==a)return s(`class ${i.name} has the parents`,o,a);for(let h of i.fields){
let l=h.line&&n.fields.find(c=>c.n===h.n);if(l&&!at(h,l,t))return s(`class ${i.name}: field ${h.n>>4&960|h.n&63} is`,h.line,l.line??l.name)}}for(let[i,n]of Object.
entries(r.uberdogs)){let o=e.uberdogs[i];if(o&&n!==o)return s(`uberdog ${i} is a`,n,`a ${o}`);if(o&&t&&r.anonymous.includes(i)!==e.anonymous.includes(i))return`\
uberdog ${i} is anonymous in only one of the schemas`}}function at(r,e,t){return r.line===e.line?!0:["name","kind","parts","zero","send","latest","position"].every(
s=>`${r[s]}`==`${e[s]}`)&&(!t||r.keywords===e.keywords)&&["type","reply"].every(s=>!r[s]||Pe(r[s],e[s],t)||Pe(e[s],r[s],t))}function Pe(r,e,t){let s=c=>`${[t?c.
kind??c.is:c.is.replace("big",""),c.as,c.scale,c.mod,c.is==="struct"&&Object.keys(c.of)]}`,i=c=>c.is==="struct"?Object.values(c.of):c.of?[c.of,c.key??{is:"strin\
g"}]:[];if(s(r)!==s(e)||!i(r).every((c,d)=>Pe(c,i(e)[d],t)))return!1;if(!t)return!0;let n=Ee(e);try{n?.forEach(c=>T(new g,r,c))}catch{return!1}let[o=-1/0,a=1/0]=Q(
r),[h=-1/0,l=1/0]=Q(e);return!!n||!r.one&&(!r.source||r.source===e.source)&&o<=h&&l<=a}var ae=class{constructor(e,t,s){this.schema=e;this.follows=t;this.invoke=s;this.adopt(this.server=e)}schema;follows;invoke;kinds=[];server;known=new Map;named(e){
return this.known.get(e)}adopt(e){let t=e===this.schema?void 0:Ae(e,this.schema);if(this.follows)this.schema=e;else if(t)return t;this.server=e;for(let s of this.
schema.classes)this.update(s,!t);for(let s of this.known.values())s.served=new Map(e.classes.find(i=>i.name===s.name)?.fields.map(i=>[i.n,i]));return this.number(
e.classes.map(s=>s.name)),t}number(e){this.kinds=e.map(t=>this.named(t))}update(e,t){let s=this.named(e.name)??{make:{[Symbol.toStringTag]:"Thing"}},{invoke:i}=this,
n=e.fields.map(o=>Object.assign(t&&s.number?.get(o.n)||{},o,{hidden:this.schema.strict&&o.hidden}));for(let o of n)(o.kind==="event"||o.kind==="call")&&(s.make[o.
name]=function(...a){return i(this,s.named.get(o.name)??o,...a)});this.known.set(e.name,Object.assign(s,e,{fields:n,number:new Map(n.map(o=>[o.n,o])),named:new Map(
n.map(o=>[o.name,o]))}))}};var he=class{established=!1;logins=new Set;current;closed=!1;inside=!1;runs=new Set;held=new Set;close(e){this.current&&(this.current.lost=e),this.current=void 0,
this.established=!1,this.closed=!0}open(){this.closed=!1;for(let e of this.held)e()}async login(e){let t=this.current={keys:new Set};this.runs.add(t);try{let s;
try{this.inside=!0,s=e(t)}finally{this.inside=!1}await s}finally{this.runs.delete(t),this.current===t&&(this.current=void 0)}}runOf(e){return this.inside||this.
current?.keys.has(e)?this.current:void 0}pass(e,t,{call:s,signal:i,timeout:n}={}){let o=s&&this.current&&!this.established&&(this.runOf(e)||this.logins.has(s));
if(o&&this.logins.add(s),!this.closed||o||this.runOf(e))return t();for(let h of this.runs)if(h.lost&&h.keys.has(e))return Promise.reject(h.lost);let a;return k(
i,new Promise((h,l)=>{let c=n&&setTimeout(()=>l(new u("The request was not sent, because the player is not logged in again yet.",16)),n);a=()=>{clearTimeout(c),
this.held.delete(d)};let d=()=>{a();try{h(t())}catch(f){l(f)}};this.held.add(d)})).finally(()=>a())}};var ce=class{grounds=new Map;hear(e){let t=e.id();this.grounds.delete(t),!e.nil()&&(e.array(),this.grounds.set(t,{Start:e.int(),Cols:e.int(),Rows:e.int(),Cell:e.
float(),Hysteresis:(e.int(),e.float())}))}clear(){this.grounds.clear()}step(e,t){let s=t&&this.grounds.get(e.o.parent),i=e.o.zone-(s?.Start??0);if(!s||i<0||i>=s.
Cols*s.Rows)return;let n=t.X/s.Cell+s.Cols/2,o=t.Y/s.Cell+s.Rows/2,a=s.Hysteresis/s.Cell,h=(l,c)=>l>=c-a&&l<=c+1+a;if(!(h(n,i%s.Cols)&&h(o,Math.floor(i/s.Cols)))){
if(!(n>=0&&n<s.Cols&&o>=0&&o<s.Rows))throw new RangeError(`The position of ${e.kind.name} cannot be ${t.X}, ${t.Y}: it must be within ±${s.Cols*s.Cell/2}, ±${s.
Rows*s.Cell/2}, the grid.`);return{parent:e.o.parent,zone:s.Start+Math.floor(o)*s.Cols+Math.floor(n)}}}};var le=class{lists=new Map;add(e,t){let s={handlers:t};return this.lists.set(e,[...this.of(e),s]),()=>{s.handlers={},this.lists.set(e,this.of(e).filter(i=>i!==s))}}find(e,t){
return this.all(e).find(s=>s.handlers[t])?.handlers}tell(e,t,...s){for(let i of this.all(e))(e.o.here||t==="leave")&&E(()=>i.handlers[t]?.(e.o,...s))}all(e){return e.
kind.is.flatMap(t=>this.of(t))}of(e){return this.lists.get(e)??[]}},Ne=r=>console.error("otpd: A handler failed:",r);function E(r){try{let e=r();e instanceof Promise&&
e.catch(Ne)}catch(e){Ne(e)}}var Oe=32767,ht=120,ct=500,de=class{constructor(e,t,s,i){this.line=e;this.requests=t;this.view=s;this.gate=i}line;requests;view;gate;session=0;handle=0;all=new Map;open(e,t,s){
return this.add(e,De(t,s))}follow(e,t,s){if(!this.view.of(t).owned)throw Ve(t.type);return _({is:"int",min:0,max:255},s,"The number of outer parents"),this.add(
e,{id:t.id,outer:s})}reopen(){for(let[e,t]of this.all)t.wish&&t.session!==this.session&&this.again(e,t,ht)}ofLogin(){return[...this.all.values()].flatMap(e=>e.origin&&
e.wish?[[e.origin,e.wish]]:[])}restore(e){return Promise.all(e.map(([t,s])=>{let i={origin:t,wish:s};return this.again(this.keep(i),i,0)}))}keep(e){if(this.all.
size>=Oe)throw new RangeError(`A client cannot have more than ${Oe} interests.`);do this.handle=this.handle%Oe+1;while(this.all.has(this.handle));return this.all.
set(this.handle,e),this.handle}async add(e,t){let s=this.gate.runOf(e),i=s&&JSON.stringify(t),n=s&&[...this.all].find(([,c])=>c.origin===i&&c.run!==s),o=Object.
assign(n?.[1]??{},{run:s,origin:i}),a=n?.[0]??this.keep(o),h=o.dropped??=new Promise(c=>o.drop=c),l=c=>this.gate.pass(e,()=>this.ask(a,o,c));try{await l(t)}catch(c){
throw o.wish||this.all.delete(a),c}return{dropped:h,alter:async(c,...d)=>l(De(c,d)),close:async()=>{let{session:c}=this;this.all.get(a)===o&&(this.all.delete(a),
o.session===c&&await this.requests.done(d=>this.line.frame(203,2).int(d).int(a)).catch(d=>{if(c===this.session)throw d}))}}}async ask(e,t,s,i=0){if(this.all.get(
e)!==t)throw new u("The interest is closed.",30);let n=this.view.objects.get(s.id);if("outer"in s&&!n?.owned)throw Ve("object");t.session=this.session,await this.
requests.done(o=>"outer"in s?this.line.frame(205,4).int(o).int(e).int(n.ref).int(s.outer):s.zones.reduce((a,h)=>a.int(h),this.line.frame(200,4).int(o).int(e).id(
s.id).array(s.zones.length)),i),t.wish=s}async again(e,t,s){let{session:i}=this,{wish:n}=t;for(;i===this.session&&t.wish===n&&this.all.get(e)===t;s--){try{return await this.
ask(e,t,n,$e)}catch(o){if(i!==this.session||t.wish!==n)return;if(!s||!J(o)){this.all.delete(e)&&t.drop?.(o);return}}await j(ct)}}};function De(r,e){return O("Th\
e interest",18+5*e.length),{id:ee(r),zones:e.map(te).sort((t,s)=>t-s)}}function Ve(r){return new u(`This client may not follow the ${r}, because it does not own\
 it.`,11)}var ue=(r,e)=>r-e<<16>>16>0;function fe(r,e,t){return ue(t,r.heard.get(e)??r.serial)?(r.heard.set(e,t),!0):!1}function q(r,e,t){let s=r.pending.get(e)??{count:0,truth:e?r.o[e.name]:{parent:r.o.parent,zone:r.o.zone}};s.count++,r.pending.set(e,s),e?r.o[e.name]=t:Object.assign(
r.o,t),r.store?.changed()}function G(r,e,t,s,i){let n=e.pending.get(t);n&&(s.has(t)&&(!t?.latest||!i||fe(e,t,i))&&(n.truth=s.get(t)),n.heard=!1,!(--n.count>0)&&
(e.pending.delete(t),t?r.show(e,t,n.truth,!1):r.moved(e,n.truth)))}var Ke=200,lt=1100,pe=class{constructor(e,t){this.line=e;this.view=t}line;view;counters=new Map;repeating=!1;set(e,t){for(let n of t){let o=e.sent.find(h=>h.f===
n.f&&!h.past);o?(o.past=!0,e.o[n.f.name]=n.v,e.store?.changed()):q(e,n.f,n.v);let a=(this.counters.get(e.o.id)??0)+1&65535;this.counters.set(e.o.id,a),e.sent.push(
{...n,serial:a,at:performance.now()})}e.sent=e.sent.slice(-64);let s=this.line.datagrams&&!e.streaming&&!e.sent.some(n=>n.streamed&&!n.past),i=new g;for(let n of e.
sent)n.past||n.streamed||!this.line.open||(!s||i.length+n.b.length>lt?this.stream(e,n):this.latest(i.array(5).int(111),e,n));i.length&&this.line.datagram(i.take()),
this.repeating||this.repeat()}latest(e,t,s){e.int(t.ref).int(s.serial).int(s.f.n).raw(s.b)}stream(e,t){t.streamed=!0,this.latest(this.line.frame(111,4),e,t)}repeat(){
this.repeating=!1;for(let e of this.view.objects.values())for(let t of e.sent)t.past||t.streamed||(this.line.open&&performance.now()-t.at>=Ke?this.stream(e,t):this.
repeating=!0);this.repeating&&setTimeout(()=>this.repeat(),Ke/4)}done(e,t,s){let i=e.sent.filter(n=>!ue(n.serial,t));e.sent=e.sent.filter(n=>ue(n.serial,t));for(let n of i){
let o=new Map(n.serial===t?[[n.f,n.v]]:[]);n.past||G(this.view,e,n.f,o,s)}}refused(e,t,s,i){let n=e.sent.find(a=>a.serial===t);if(!n||n.past)return;n.past=!0,P(
i);let o=new Map;S(e,i,(a,h)=>o.set(a,h)),G(this.view,e,n.f,o,i.int()),console.warn(`otpd: Setting ${e.kind.name}.${n.f.name} failed:`,s.message)}};function ze(r){let e=Array.isArray(r)?r:String(r).replace(/[?#].*/,"").split(","),t=e.map(s=>s.trim()).filter(s=>s||e.length===1);if(!t.length)throw new TypeError(
"The list of server addresses is empty.");return t}function Re(r){let e=globalThis.location,t=r.replace(/^ws(s?:\/\/)/i,"http$1");!/^[^/]*:\/\//.test(t)&&/^(localhost|[\w-]+[.:]|\[)/.
test(t)&&(t=`${/^(localhost|127\.[\d.]+|\[::1])([:/]|$)/.test(t)&&e?.protocol!=="https:"?"http":"https"}://${t}`);try{let{protocol:s,host:i,pathname:n}=new URL(
t,e?.href);if(/^https?:$/.test(s))return`${s}//${i}${n.replace(/[^/]*\.(json|html?|php)$/,"").replace(/\/?$/,"/")}`}catch{}throw new TypeError(`"${r}" is not a \
server address. Use one such as https://play.example.com:7198.`)}function me(r,e){let{protocol:t,pathname:s}=new URL(r);return Re(e.includes("/")?new URL(e,r).href:
`${t}//${e}${s}`)}async function N(r,e){let t=0;try{let s=await fetch(r+e,{signal:AbortSignal.timeout(1e4)});return t=s.status,await(s.ok?s.json():Promise.reject(
await s.text()))}catch(s){let i=t?`The answer from ${r}${e} (status ${t}) is not that of a running otpd.`:`The server at ${r} does not answer.`;throw Object.assign(
new Error(i,{cause:s}),{status:t})}}async function ge(r){try{return(await N(r,"agents")).map(e=>me(r,e))}catch{return[]}}function be(r){return r.map(e=>({url:e,
rank:Math.random()})).sort((e,t)=>e.rank-t.rank).map(e=>e.url)}var we="otpd session ",dt=250;function Ie(r){try{return globalThis.document&&r(sessionStorage)}catch{return}}function Be(r){Ie(e=>e.setItem(we+r.pass.id,JSON.stringify(
r)))}function D(r){return Ie(e=>{let t=!!e.getItem(we+r);return e.removeItem(we+r),t})??!0}async function He(r){let e=Ie(i=>Object.keys(i).filter(n=>n.startsWith(
we)).map(n=>JSON.parse(i.getItem(n))))??[],t=[],s;for(let i of e.sort((n,o)=>o.left-n.left))Date.now()-i.left>i.pass.linger?D(i.pass.id):(r.some(n=>n===i.pass.url||
i.given.includes(n))||(s??=await ge(r[0])).includes(i.pass.url))&&t.push(i);return t}function Je(r,e){if(r.player!==e)return!1;let[t]=performance.getEntriesByType(
"navigation");return e!==void 0||t?.type==="reload"&&r.left>Date.now()-performance.now()-dt}var ve=[1,126,155],ut=[...ve,0,128,153,345,346,347,348],ft=[108,113],Ze=2,pt=500,mt=2,gt=20,bt=3e3,wt=3e3,yt=/^(failed to fetch|fetch failed|terminated$|load failed|network ?error)/i,
vt=r=>r?.name==="TimeoutError"||r?.name==="TypeError"&&yt.test(r.message),ye=class{constructor(e,t,s,i){this.given=e;this.options=t;this.parts=s;this.login=i;this.
closed=new Promise(n=>this.end=n)}given;options;parts;login;account="";closed;session=0;online=!0;loggedIn=!1;resuming;left;listening=new AbortController;end;ready;refuse;start(){
let{signal:e}=this.listening,t=new Promise((s,i)=>(this.ready=s,this.refuse=i));return this.options.signal?.addEventListener("abort",()=>this.close(),{signal:e}),
globalThis.document&&(addEventListener("pagehide",s=>this.hide(s.persisted),{signal:e}),addEventListener("pageshow",s=>s.persisted&&this.show(),{signal:e})),this.
connect().catch(s=>{this.refuse(s),this.close()}),t}close(e=new u("The world was closed.",0)){let{line:t,requests:s,gate:i}=this.parts;s.over||(s.over=e,this.listening.
abort(),this.left&&D(this.left),t.frame(3,0),t.close(),this.refuse(e),this.lose(e),i.open(),this.end(e))}ended(e){let{line:t,gate:s}=this.parts,i=this.resuming||
ut.includes(e.reason)||this.session&&s.current&&ft.includes(e.reason);if(!this.options.login||!t.known||!i)return this.close(e);t.restart(ve.includes(e.reason)),
this.lose(e),this.connected(!1)}connected(e){e===this.online||this.parts.requests.over||(this.online=e,E(()=>this.options.connected?.(e)))}state(e,t){let{gate:s}=this.
parts,i=s.established&&e<Ze;this.account=t,s.established=e>=Ze,i&&(this.loggedIn=!1),!(!this.resuming||this.loggedIn)&&(i?(this.resuming=void 0,this.welcomed()):
this.restore(this.resuming))}async welcomed(){let{session:e}=this,{gate:t,interests:s}=this.parts;for(let i=1,n=0;e===this.session;i++){try{let o=t.login(a=>this.
login(a,!e));return e&&this.watchLogin(),await o,e!==this.session?void 0:(this.loggedIn=!0,s.reopen(),t.open(),this.ready())}catch(o){if(e!==this.session)return;
let a=o?.name==="SyntaxError"||e&&o instanceof u&&o.code===1;if(!(o?.retry??(a?++n<=gt:vt(o)||e&&J(o)))||!e&&i>mt)return this.refuse(o),this.close(o instanceof u?
o:new u(`The login failed: ${o}`,0))}await j(pt*Math.min(i,10)*(.5+Math.random()/2))}}async watchLogin(){let{gate:e,requests:t}=this.parts,{current:s}=e;for(;s&&
s===e.current;){let{context:i}=t,n=e.established&&t.idle;if(await j(bt),s===e.current&&n&&i===t.context)return e.open()}}async connect(){let{line:e,requests:t,classes:s,
gate:i}=this.parts,n=await(this.options.login?He(this.given):[]);if(t.over)return;let o=n.filter(a=>D(a.pass.id)).find(a=>Je(a,this.options.player));if(!o)return e.
start();this.resuming=o,t.context=o.context,s.number(o.names),i.logins=new Set(o.logins),i.established=o.established,e.resume(o.pass,s.schema.hash)}async restore(e){
let{session:t}=this,{view:s,interests:i}=this.parts;this.loggedIn=!0;let n=!1,o=j(wt).then(()=>n=!0),a=()=>!n&&t===this.session&&e.owned.some(([h])=>!s.objects.
get(h)?.owned);for(;a();)await Promise.race([s.changed(),o]);if(t===this.session){for(let[h,l]of e.owned)s.objects.has(h)&&(s.objects.get(h).granted=l);await i.
restore(e.interests),t===this.session&&(this.resuming=void 0,this.ready())}}hide(e){let{line:t,gate:s,requests:i,classes:n,view:o,interests:a}=this.parts,h=t.returns;
if(h&&this.options.login&&(this.loggedIn||this.resuming)){let{interests:l,owned:c}=this.resuming??{interests:a.ofLogin(),owned:[...o.objects.values()].filter(d=>d.
owned).map(d=>[d.o.id,d.granted])};this.left=h.id,Be({pass:h,given:this.given,player:this.options.player,left:Date.now(),established:s.established,context:i.context,
names:n.kinds.map(d=>d?.name),logins:[...s.logins],interests:l,owned:c})}else e||this.close()}show(){this.left&&!D(this.left)&&this.ended(new u("Another page of\
 this tab has taken the session.",0,128)),this.left=void 0}lose(e){let{gate:t,grids:s,requests:i,view:n,interests:o}=this.parts;o.session=++this.session,this.resuming=
void 0,this.loggedIn=!1,this.account="",t.close(e),s.clear(),i.lose(e),n.clear()}};var V=3e3,Xe=15e3;function Le(r,e){if(!("WebTransport"in globalThis))return["websocket"];if(e)return[e];let t=globalThis.navigator?.userAgent??"";return t.includes(
"AppleWebKit")&&!/Chrom(e|ium)\//.test(t)||new URL(r).pathname!=="/"?["websocket"]:["webtransport","websocket"]}async function Ye(r,e,t,s=V){let{protocol:i,host:n,
hostname:o,pathname:a}=new URL(r),h=i==="http:",l=h&&a==="/"?await N(r,"client.json"):{addr:n};return(l.url||l.addr===o)&&(l.addr=n),e==="webtransport"?xt(r,l,t,
s):Tt(r,`${h?"ws":"wss"}://${l.addr}${a}`,t,s)}async function xt(r,e,t,s){let i=e.pin&&{serverCertificateHashes:[{algorithm:"sha-256",value:x(e.pin)}]},n=new WebTransport(
`https://${e.addr}/`,i||{});n.closed.catch(()=>{});let o,a=await new Promise((p,m)=>{o=setTimeout(m,s),n.ready.then(()=>n.createBidirectionalStream()).then(p,m)}).
catch(p=>{throw n.close(),new Error(`The server at ${r} does not answer by WebTransport.`,{cause:p})}).finally(()=>clearTimeout(o)),h=a.writable.getWriter(),{datagrams:l}=n,
c=(l.createWritable?.()??l.writable).getWriter(),d=!0,f=(p,m)=>{d&&t.closed(p,m),d=!1},b=async(p,m)=>{let $=p.getReader();for(let H;!(H=await $.read()).done;)m(
H.value)},y=()=>n.closed.then(p=>f(p.closeCode??0,p.reason??""),()=>f(0,""));return b(a.readable,p=>t.stream(p)).then(y,y),b(l.readable,p=>t.datagram(p)).catch(
()=>{}),{url:r,carrier:"webtransport",send:p=>{h.write(p).catch(()=>{})},sendDatagram:p=>{c.write(p).catch(()=>{})},close(){h.close().catch(()=>{}),setTimeout(()=>d&&
n.close(),V)}}}var kt=4e3;function Tt(r,e,t,s){return new Promise((i,n)=>{if(!globalThis.WebSocket)throw new Error("This runtime has no WebSocket. Use Node.js 2\
2, or Node.js 20 with --experimental-websocket.");let o=new WebSocket(e);o.binaryType="arraybuffer",o.onmessage=l=>t.stream(new Uint8Array(l.data));let a=()=>{clearTimeout(
h),o.onerror=null,o.close(),n(new Error(`The server at ${e} does not answer.`))},h=setTimeout(a,s);o.onerror=a,o.onopen=()=>{clearTimeout(h),o.onerror=null,i({url:r,
carrier:"websocket",send:l=>o.send(l),close:()=>o.close()})},o.onclose=l=>t.closed(Math.max(0,l.code-kt),l.reason)})}var Qe=250,St=5e3,jt=2e3,Et=1e3,_e=1e4,$t=3e3,et=3e5,xe=class{constructor(e,t,s,i){this.given=e;this.only=t;this.roams=s;this.line=i;this.at=e[0]}given;only;roams;line;at;successor;others=[];refreshed=-1/0;first;turn=0;last;running=!1;began=0;wait=Qe;next=0;best;transport=0;penalty=_e;ways(){
return this.given.flatMap(e=>Le(e,this.only).map(t=>[e,t]))}async run(){if(!this.running){for(this.running=!0;this.line.needs();){let e=performance.now();e>=this.
next&&(this.began||=e,e-this.began>St&&(this.wait=Math.min(2*this.wait,jt)),this.next=e+this.wait*(.5+Math.random()),this.attempt(this.last=this.where(e),!1)),await new Promise(
t=>setTimeout(t,this.next-e))}this.running=!1}}found(e){if(e.url!==this.at&&(this.refreshed=-1/0,this.successor=void 0),this.at=e.url,this.first=void 0,this.reset(),
this.best??=e.carrier,!(e.carrier===this.best||this.best==="websocket"))return setTimeout(()=>this.attempt(this.at,!0),Math.max(_e,this.transport-performance.now()))}reset(){
this.began=0,this.wait=Qe}refresh(){!this.roams||performance.now()-this.refreshed<et||(this.refreshed=performance.now(),ge(this.at).then(e=>e.length&&(this.others=
e)))}moved(e,t){this.first=this.at=me(e,t),this.refreshed=-1/0}drains(e){try{this.successor=e?me(this.at,e):void 0}catch{}}restart(e){this.first=this.successor??
e,this.refreshed=-1/0}mute(){this.only||(this.transport=performance.now()+this.penalty,this.penalty=Math.min(2*this.penalty,et))}where(e){let{first:t}=this;if(this.
first=void 0,t)return t;if(this.line.returns()&&!(this.roams&&e-this.began>$t))return this.at;let s=this.turn++%2&&this.others.length?this.others:[...new Set([this.
successor??this.at,...this.given])];return be(s).find(i=>i!==this.last)??s[0]}async attempt(e,t){let s=performance.now(),i=(t||s>=this.transport)&&(this.only??this.
best)!=="websocket",n=Le(e,this.only).find(o=>o==="websocket"?!t:i);if(n){n==="webtransport"&&(this.transport=s+Et);try{this.line.offer(await this.line.dial(e,n),
t)}catch{}}}};var K=class{low=-1/0;high=1/0;at=0;jumps=0;roundTrip;sample(e,t,s,i){if(i<e||s<t)return;let n=(i-this.at)*5e-5,o=Math.max(s-i,this.low-n),a=Math.min(t-e,this.high+
n),h=o>a;h&&this.jumps++,this.low=h?s-i:o,this.high=h?t-e:a,this.at=i,this.roundTrip=Math.max(0,i-e-(s-t))}time(e){return e+(this.high===1/0?performance.timeOrigin:
(this.low+this.high)/2)}},Ue=class{constructor(e,t=200){this.between=e;this.delay=t}between;delay;samples=[];snapshot=!1;set(e,t){this.samples=[{at:e,v:t}],this.
snapshot=!0}add(e,t){this.snapshot&&e<=this.samples[0].at&&(this.samples[0].at=e-Math.max(this.delay,200)),this.snapshot=!1;let s=this.samples.findIndex(i=>i.at>=
e);s<0?this.samples.push({at:e,v:t}):s>0&&this.samples[s].at>e&&this.samples.splice(s,0,{at:e,v:t}),this.samples.length>32&&this.samples.shift()}at(e){let t=e-this.
delay;for(;this.samples.length>2&&this.samples[1].at<=t;)this.samples.shift();let[s,i]=this.samples;if(!s||!i||t<=s.at)return s?.v;let n=i.at-s.at>5*this.delay?
i.at-this.delay:s.at;if(t<=i.at)return this.between(s.v,i.v,Math.max(0,(t-n)/(i.at-n)));let o=t-i.at,a=Math.min(o,this.delay,Math.max(0,6*this.delay-o));return a>
0?this.between(s.v,i.v,1+a/(i.at-n)):i.v}};var tt=500,st=1e4,Pt=5e3,At=3e4,ke=class{constructor(e,t,s,i){this.ends=i;this.search=new xe(e,t,s,{needs:()=>this.needs,returns:()=>!!this.pass.token,dial:(n,o)=>this.
dial(n,o),offer:(n,o)=>this.needs||o&&this.open&&n.carrier!==this.carrier?this.use(n):n.close()})}ends;clock=new K;search;carrier="websocket";open=!1;begun=!1;link;pass={
id:"",token:"",linger:0,beat:2e3};anew="";again=!1;over=!1;answered=!1;trial;out=new g;queued=0;sent=0;kept=[];received=0;rest=new Uint8Array;heardAt=0;beatAt=0;owed=0;doubtful=!1;doubting;leaving;timers=[];async start(){
let e=this.search.ways();for(let t;!this.over&&(t=e.shift());){let s=await this.dial(...t,e.length?V:Xe).catch(n=>e.length?void 0:Promise.reject(n));if(!s)continue;
if(this.over)return s.close();this.use(s);let i=!e.length||await new Promise(n=>{this.trial=n,this.leaving=setTimeout(n,V)});if(this.trial=void 0,i){let n=()=>this.
ends.fail(new u(`The server at ${s.url} does not answer.`,0));!this.over&&!this.known&&(this.leaving=setTimeout(n,At));return}clearTimeout(this.leaving),this.hangUp()}}resume(e,t){
this.pass={id:e.id,token:e.token,linger:e.linger,beat:e.beat},this.search.at=e.url,this.anew=t,this.leave(),this.search.run()}restart(e){this.search.restart(e?void 0:
this.link?.url),this.hangUp(!0),clearTimeout(this.leaving),this.pass.token=this.anew="",this.begun=!1,this.queued=0,this.out.take(),this.kept=[],this.again=!0,this.
search.run()}close(){this.flush(),this.over=!0,this.trial?.(!0),this.hangUp(),clearTimeout(this.leaving)}get returns(){return this.pass.token?{...this.pass,url:this.
search.at}:void 0}get resumesWithin(){return this.pass.linger+Pt}get known(){return!!this.pass.id}get datagrams(){return this.open&&!!this.link.sendDatagram}frame(e,t){
return this.queued++||queueMicrotask(()=>this.flush()),this.out.array(t+1).int(e)}datagram(e){this.link.sendDatagram(e),this.expect()}greet(e){this.sent++,this.
link.send(e.take())}flush(){if(!this.queued||!this.begun)return;let e=this.out.take();this.kept.push({b:e,from:this.sent,end:this.sent+=this.queued}),this.queued=
0,this.open&&(this.link.send(e),this.owed||=performance.now(),this.expect())}acknowledged(e){this.kept=this.kept.filter(t=>t.end>e)}ping(){return this.frame(115,
1).int(Math.round(performance.now()*1e3))}tick(e){this.datagrams?this.datagram(new g().array(2).int(115).int(Math.round(performance.now()*1e3)).take()):this.ping(),
this.search.refresh(),this.timers[0]=setTimeout(()=>this.tick(e-1),e>0?200:5e3)}beat(){let e=this.beatAt=performance.now();if(this.datagrams&&this.owed&&e-this.
owed>st&&e-this.heardAt<st)return this.search.mute(),this.hangUp(),this.lost(0,"");this.link.send(new g().array(2).int(5).int(this.received).take()),e-this.heardAt>
1e3&&this.ping(),clearTimeout(this.timers[1]),this.timers[1]=setTimeout(()=>this.beat(),this.pass.beat)}hear(e){clearTimeout(this.doubting),this.doubting=void 0,
this.heardAt=performance.now(),this.doubtful&&(this.doubtful=!1,this.open&&(this.search.reset(),this.ends.connected(!0)));try{e(),this.open&&this.heardAt-this.beatAt>
1.5*this.pass.beat&&this.beat()}catch(t){console.error("otpd:",t),this.ends.fail(new u(`The server sent something that the client cannot read: ${t.message}`,0))}}stream(e){
let{link:t}=this;if(this.answered=!0,this.owed=0,this.trial&&clearTimeout(this.leaving),this.trial?.(!0),this.rest.length){let i=new Uint8Array(this.rest.length+
e.length);i.set(this.rest),i.set(e,this.rest.length),e=i}let s=0;for(let i;s<e.length&&(i=I(e,s))>0;s=i)if(this.received++,this.take(e.subarray(s,i)),this.over||
this.link!==t)return;this.rest=e.slice(s)}take(e){let t=new v(e);t.array();let s=t.int();switch(s){case 2:return this.pass.id=t.id(),t.bytes(),t.int(),this.pass.
beat=Math.min(2e3,t.int()/3||2e3),this.carry(),this.ends.hear(s,t);case 9:this.pass.token=Z(t.bytes()),this.pass.linger=t.int();return;case 8:{this.received--,this.
pass.token=Z(t.bytes());let i=t.int();this.anew&&(this.sent=i),this.anew="",this.acknowledged(i);for(let n of this.kept){let o=0;for(let a=n.from;a<i;a++)o=I(n.
b,o);this.link.send(n.b.slice(o))}return this.carry()}case 24:return this.received--,this.search.moved(this.link.url,t.string()),this.hangUp(!0),void this.search.
run();case 4:{let i=t.int();return this.ends.ended(new u(t.string(),0,i))}case 6:return this.acknowledged(t.int());case 116:{let[i,n,o]=[t.int()/1e3,Number(t.bigint())/
1e6,Number(t.bigint())/1e6];return this.clock.sample(i,n,o,performance.now())}}this.ends.hear(s,t)}carry(){this.open=this.begun=!0,clearTimeout(this.leaving),this.
timers[2]=this.search.found(this.link),this.beat(),this.tick(5),this.flush(),this.ends.connected(!0)}async dial(e,t,s){let i,n=o=>{i&&i===this.link&&!this.over&&
o()};return i=await Ye(e,t,{stream:o=>n(()=>this.hear(()=>this.stream(o))),datagram:o=>n(()=>this.hear(()=>{for(let a=0,h;a<o.length&&(h=I(o,a))>0;a=h)this.take(
o.subarray(a,h))})),closed:(o,a)=>n(()=>this.lost(o,a))},s),i}use(e){this.link?.sendDatagram&&!this.answered&&this.search.mute(),this.hangUp(!0),this.link=e,this.
answered=!1,this.carrier=e.carrier;let{id:t,token:s}=this.pass;if(s){let i=new g().array(this.anew?6:4).int(7).id(t).bytes(x(s)).int(this.received);e.send((this.
anew?i.bool(!0).bytes(x(this.anew)):i).take())}else this.sent=this.received=0,this.ends.hello();this.expect()}lost(e,t){this.drop(!!e),this.link=void 0,this.trial&&
!e?this.trial(!1):e||!(this.pass.token||this.again)?this.ends.ended(new u(t,0,e)):this.search.run()}hangUp(e=!1){let{link:t}=this;this.link=void 0,t?.close(),this.
drop(e)}drop(e=!1){this.timers.forEach(clearTimeout),clearTimeout(this.doubting),this.doubting=void 0,this.doubtful=!1,this.owed=0,this.rest=new Uint8Array,this.
open&&(this.open=!1,!this.over&&(this.leave(),e||this.ends.connected(!1)))}leave(){this.leaving=setTimeout(()=>this.ends.ended(new u("",0)),this.resumesWithin)}expect(){
this.doubting??=setTimeout(()=>{this.open&&this.ping(),this.doubting=setTimeout(()=>{this.doubtful=!0,this.begun&&this.ends.connected(!1),this.search.run()},tt)},
tt)}get needs(){return!this.over&&(!this.link||this.doubtful)&&!!(this.pass.token||this.again)}};var z=class{constructor(e){this.take=e}take;snapshot;listeners=new Set;due=!1;subscribe=e=>{let t={listener:e};return this.listeners.add(t),()=>{this.listeners.
delete(t)}};getSnapshot=()=>this.snapshot??=Object.freeze(this.take());changed(){this.snapshot=void 0,!this.due&&(this.due=!0,queueMicrotask(()=>{this.due=!1;for(let e of Array.
from(this.listeners))this.listeners.has(e)&&E(e.listener)}))}};var Me=2**31,Te=class{constructor(e,t){this.classes=e;this.listeners=t}classes;listeners;objects=new Map;aliases=new Map;entries=new WeakMap;members=new Map;changes=[];adopt(){
let{schema:e,server:t}=this.classes;for(let s of this.objects.values())this.defaults(s);for(let[s,i]of Object.entries(e.uberdogs)){let n=Number(s.slice(1)),o=this.
aliases.get(Me+n);o?.o.type!==i&&(o&&(o.unbound=!0),this.aliases.set(Me+n,this.entry(s,this.classes.named(i),-n)))}return[...this.aliases.values()].filter(s=>s.
ref<0&&!(s.unbound=t.uberdogs[s.o.id]!==s.o.type)).map(s=>s.o)}all(e){return Array.from(this.ofClass(e).entries,t=>t.o)}watch(e){if(typeof e=="string")return this.
ofClass(e).store;let t=this.entries.get(e);if(!t)throw new TypeError("Only an object of this world, or the name of a class, can be watched.");return t.store??=new z(
()=>this.copy(t.o))}copy(e){let t=Object.assign(Object.create(Object.getPrototypeOf(e)),e);return this.entries.set(t,this.entries.get(e)),t}ofClass(e){return this.
members.has(e)||this.members.set(e,{entries:new Set,store:new z(()=>this.all(e))}),this.members.get(e)}index(e,t){for(let s of e.kind.is){let{entries:i,store:n}=this.
ofClass(s);i[t](e),n.changed()}}changed(){return new Promise(e=>this.changes.push(e))}clear(){for(let e of Array.from(this.objects.values()))this.leave(e,!1);this.
wake()}of(e){let t=this.entries.get(e);if(!t?.o.here)throw new Error(`The ${e.type} ${e.id} has left. After a new session, world.own and the enter handlers give\
 new objects.`);return t}hear(e,t){let s=()=>this.aliases.get(t.int());switch(e){case 143:case 173:return this.enter(t,e===173);case 19:{let i=t.int(),n=t.id(),
o=this.classes.kinds[t.int()];o&&(this.name(this.objects.get(n)??this.entry(n,o,i),i).told=!0);return}case 25:{let i=new Map(this.aliases);for(let n of i.keys())
n<Me&&this.aliases.delete(n);for(let n=t.array();n>0;n-=2){let o=i.get(t.int()),a=t.int();o&&this.aliases.set(o.ref=a,o)}return}case 132:case 161:case 20:{let i=s();
return i?(i[e===132?"seen":e===161?"owned":"told"]=!1,i.o.owned=!!i.owned,!i.seen&&!i.owned&&!i.told?this.leave(i,e!==20&&t.int()===3):(e===161&&this.disown(i),
i.store?.changed())):void 0}case 140:{let i=s();return i&&this.moved(i,P(t))}case 120:{let i=s();return i&&F(i,t.int(),t,(n,o)=>n.latest||this.heard(i,n,o,!0))}case 112:{
let i=s();return i&&S(i,t,(n,o)=>n.latest||this.heard(i,n,o,!0))}case 118:{let i=s();return i?(i.serial=t.int(),S(i,t,(n,o)=>this.heard(i,n,o,!1))):void 0}case 110:{
let i=s(),n=t.int();return i&&F(i,t.int(),t,(o,a)=>fe(i,o,n)&&this.heard(i,o,a,!0))}}}entry(e,t,s){let i=Object.assign(Object.create(t.make),{id:e,type:t.name,parent:"",
zone:0,owned:!1,here:!0}),n={o:i,kind:t,ref:s,life:0n,serial:0,heard:new Map,pending:new Map,sent:[],streaming:0};return this.entries.set(i,n),this.defaults(n),
n}defaults(e){for(let t of e.kind.fields)!t.kind&&e.o[t.name]===void 0&&this.show(e,t,!t.hidden||t.hidden==="others"&&e.owned?ie(t):void 0,!1)}disown(e){for(let t of e.
kind.fields)!t.hidden&&(e.kind.served.get(t.n)?.hidden!=="others"||se(e,t,"party"))||(e.pending.delete(t),e.o[t.name]=t.hidden?void 0:ie(t))}name(e,t){return this.
aliases.get(e.ref)===e&&this.aliases.delete(e.ref),e.ref=t,this.aliases.set(t,e),this.objects.set(e.o.id,e),e}enter(e,t){let s=e.int(),i=e.id(),n=this.classes.kinds[e.
int()];if(!n)return;let o=P(e),a=e.int(),h=t||e.bool();e.array();let l=e.bigint();e.int(),e.int();let c=this.objects.get(i);c?.entered&&c.life!==l&&(this.leave(
c,!0),c=void 0),c=this.name(c??this.entry(i,n,s),s),c.life=l,c.serial=a,c.heard.clear(),t||(c.seen=!0),c.owned||=h,c.o.owned=c.owned,c.store?.changed(),this.moved(
c,o),S(c,e,(d,f)=>this.heard(c,d,f,!1)),h&&this.defaults(c),c.entered||(c.entered=!0,this.index(c,"add"),this.listeners.tell(c,"enter")),h&&this.wake()}wake(){this.
changes.splice(0).forEach(e=>e())}leave(e,t){e.o.here&&(this.aliases.delete(e.ref),this.objects.delete(e.o.id),e.o.here=!1,e.store?.changed(),e.entered&&(e.entered=
!1,this.index(e,"delete"),this.listeners.tell(e,"leave",t)))}moved(e,t){let s=e.pending.get(null);s?s.truth=t:(e.o.parent!==t.parent||e.o.zone!==t.zone)&&(Object.
assign(e.o,t),e.store?.changed(),e.entered&&this.listeners.tell(e,"move"))}heard(e,t,s,i){let n=e.pending.get(t);t.kind?this.listeners.tell(e,t.name,s):n?Object.
assign(n,{truth:s,heard:!0}):this.show(e,t,s,i)}show(e,t,s,i){let n=e.o[t.name];e.o[t.name]=s,e.store&&!ne(n,s)&&e.store.changed(),e.entered&&(i||!ne(n,s))&&this.
listeners.tell(e,t.name,s,n)}};var Se=class{constructor(e,t,s,i,n){this.line=e;this.requests=t;this.view=s;this.grids=i;this.latest=n}line;requests;view;grids;latest;put(e,t,s){let i=this.view.
of(e),n=Object.entries(je(t,"The argument with the values")).map(([a,h])=>R(i,a,h)).sort((a,h)=>a.f.n-h.f.n);if(s=s?{parent:ee(s.parent),zone:te(s.zone)}:this.grids.
step(i,n.find(a=>a.f.position)?.v),s?.parent===e.id&&A("The parent",e.id,"be another object than the one that moves"),s&&!i.owned)throw new u(`This client may n\
ot move a ${e.type} that it does not own.`,11);if(O(n.map(a=>`${e.type}.${a.f.name}`).join(" with "),n.reduce((a,h)=>a+3+h.b.length,s?21:-3)),!s&&n.every(a=>a.f.
latest))return this.latest.set(i,n),Promise.resolve();for(let a of i.sent)!a.streamed&&!a.past&&this.latest.stream(i,a);for(let a of n)a.f.kind||q(i,a.f,a.v);s&&
q(i,null,s),i.streaming++;let o=new Promise((a,h)=>{let l=this.requests.ask((d,f)=>{i.streaming--;let b=n.filter(m=>!(i.pending.get(m.f)?.heard&&se(i,m.f,"revie\
w"))),y=new Map(d?[]:[...b.map(m=>[m.f,m.v]),[null,s]]);if(d&&f){let m=P(f);m.parent&&y.set(null,m),S(i,f,($,H)=>y.set($,H))}let p=f?.int()??0;for(let m of[...n.
filter($=>!$.f.kind).map($=>$.f),...s?[null]:[]])G(this.view,i,m,y,p);d?h(d):a()}),c=s?this.line.frame(10,4).int(l).int(i.ref).array(2).id(s.parent).int(s.zone):
this.line.frame(121,3).int(l).int(i.ref);c.map(n.length);for(let d of n)c.int(d.f.n).raw(d.b)});return o.catch(a=>this.requests.over||console.warn(`otpd: Settin\
g ${Object.keys(t).join(", ")} of ${i.kind.name} failed:`,a.message)),o}};var B=class{constructor(e,t,s,i){this.options=s;this.line=new ke(e,s.carrier,!!s.login,{hello:()=>this.hello(!1),hear:(f,b)=>this.hear(f,b),connected:f=>this.life.
connected(f),ended:f=>this.life.ended(f),fail:f=>this.life.close(f)}),this.classes=new ae(t,i,(f,b,y,p)=>this.invoke(f,b,y,p)),this.view=new Te(this.classes,this.
listeners),this.interests=new de(this.line,this.requests,this.view,this.gate),this.latest=new pe(this.line,this.view),this.writes=new Se(this.line,this.requests,
this.view,this.grids,this.latest),this.calls=new oe(this.line,this.requests,this.view,this.listeners);let{line:n,gate:o,requests:a,classes:h,view:l,grids:c,interests:d}=this;
this.life=new ye(e,s,{line:n,gate:o,requests:a,classes:h,view:l,grids:c,interests:d},(f,b)=>this.login(f,b)),this.closed=this.life.closed,this.adopt(t)}options;closed;line;life;classes;view;interests;latest;writes;calls;requests=new re;listeners=new le;grids=new ce;gate=new he;uberdogs=[];outdated;start(){
return this.life.start()}get successor(){return this.line.search.successor}get[Symbol.toStringTag](){return"World"}get account(){return this.life.account}get carrier(){
return this.line.carrier}get roundTrip(){return this.clock.roundTrip}get clock(){return this.line.clock}now(){return this.clock.time(performance.now())}on(e,t){
let s=this.classes.named(e)?.named;for(let o in t)s&&(s.has(o)||/^(enter|leave|move)$/.test(o))||console.warn(`otpd: ${e} has no field ${o}.`);let i=this.listeners.
add(e,t),n=t.enter;for(let o of this.view.all(e))o.here&&E(()=>n?.call(t,o));return i}all(e){return this.view.all(e)}watch(e){return this.view.watch(e)}find(e){
return this.view.objects.get(e)?.o}async own(e,{signal:t}={}){for(;;){t?.throwIfAborted();let s=this.view.all(e).find(i=>i.owned);if(s)return s;if(this.requests.
over)throw this.requests.over;await k(t,this.view.changed())}}async open(e,...t){return this.interests.open(this,e,t)}async follow(e,t=0){return this.interests.
follow(this,e,t)}set(e,t){return this.put(this,e,t)}move(e,t,s,i={}){return this.writes.put(e,i,{parent:t,zone:s})}allow(e,...t){return this.view.of(e).granted=
t,e}close(){this.life.close()}login(e,t){let s=new Map(this.uberdogs.map(n=>[n,t?n:this.view.copy(n)])),i=t?this:new Proxy(this,{get(n,o,a){let h=Reflect.get(n,
o,a);return s.get(h)??h}});return e.keys=new Set([i,...s.values()]),this.options.login?.(i)}invoke(e,t,s,i){if(t.kind!=="call")return this.put(e,e,{[t.name]:s});
let n=this.view.of(e);s?.signal instanceof AbortSignal&&([s,i]=[void 0,s]);let o=i?.signal;return n.ref>=0?this.calls.call(n,t.name,s,o):(async()=>{let{v:h}=R(n,
t.name,s,!0);return this.gate.pass(e,this.inThisSchema(()=>this.calls.call(n,t.name,h,o)),{call:`${e.type}.${t.name}`,signal:o,timeout:W})})()}put(e,t,s){if(this.
view.of(t).ref>=0)return this.writes.put(t,s);let i=this.gate.pass(e,this.inThisSchema(()=>this.writes.put(t,s)),{timeout:W});return i.catch(()=>{}),i}inThisSchema(e){
let{outdated:t}=this;return()=>t===this.outdated?e():Promise.reject(this.outdated)}hello(e){let{schema:t,server:s}=this.classes;!e&&s!==t&&t.anonymous&&this.adopt(
t);let i=e||t.anonymous?x(t.hash):new Uint8Array(32),n=new g().array(7).int(1).string(this.options.version??"").bytes(i);this.line.greet(n.string(this.options.meta??
"").bool(e).bool(!1).int(122|(this.options.draining?4:0)))}adopt(e){let t=this.classes.adopt(e);this.uberdogs=this.view.adopt();for(let s of[...this.uberdogs].reverse())
this[s.type]=s;return t?(this.outdated=new u(`The request was not sent, because the server's schema has changed: ${t}`,20),this.life.ended(new u(`The server's s\
chema is incompatible with the client's: ${t}`,0,this.classes.follows?126:125)),!1):!0}hear(e,t){let s=()=>this.view.aliases.get(t.int());switch(e){case 2:return void this.
life.welcomed();case 15:{let i=new TextDecoder().decode(t.bytes());if(i[0]!=="{")this.classes.number([...i.matchAll(/^dclass (\w+)/gm)].map(n=>n[1]));else if(!this.
adopt(JSON.parse(i)))return;return this.line.open?void 0:this.hello(!0)}case 14:return this.life.state(t.int(),t.id());case 23:{let i=t.int()/1e6,n=t.string();return this.
line.search.drains(i?n:""),E(()=>this.options.draining?.(i?new Date(i):void 0,n))}case 113:{let i=t.int();return t.value(),this.requests.answer(i,null,t)}case 114:{
let i=s();return i&&this.latest.done(i,t.int(),t.int())}case 13:{let i=t.int(),n=s(),o=t.int(),a=t.int(),h=new u(t.string(),a);return i?this.requests.answer(i,h,
t):n&&this.latest.refused(n,o,h,t)}case 12:case 204:{let i=t.int();e===204&&t.int();let n=t.int(),o=t.string();return this.requests.answer(i,n?new u(o,n):null,t)}case 17:
return void this.calls.called(t);case 21:return this.grids.hear(t);case 25:this.line.frame(26,0)}this.view.hear(e,t)}};var Ot=3e3;async function Rt(r,e,t={}){if(e&&!e.classes)throw new TypeError("The second argument of connect must be a schema or null. The options are the third.");
let s=ze(r);!t.carrier&&s.every(a=>/^wss?:\/\//i.test(a))&&(t={...t,carrier:"websocket"});let i=s.map(Re),{signal:n}=t,o;for(let a=50;;a*=2){let h=[...o?.successor?
[o.successor]:[],...be(i)];try{let l=e??await k(n,it(h));return n?.throwIfAborted(),o=new B(h,l,t,!e),await o.start(),n?.throwIfAborted(),o}catch(l){if(n?.throwIfAborted(),
!(l instanceof u&&ve.includes(l.reason))||a>Ot)throw l}await k(n,j(a))}}async function it([r,...e]){try{return await N(r,"schema.json")}catch(t){if(e.length)return it(
e);throw t.status===503?new u(`The server at ${r} has no schema yet.`,0,126):t}}export{K as Clock,v as Reader,u as ServerError,B as Session,Ue as Smoother,g as Writer,Rt as connect,Ae as difference,w as read,T as write};
