var ze=[17,18,24],u=class extends Error{constructor(t,n,s=0){super(t||(ze.includes(n)?`No answer came, so the outcome is unknown (code ${n}).`:n?`The server ref\
used the request with code ${n}.`:s?`The server ended the session with reason ${s}.`:"The connection to the server is lost."));this.code=n;this.reason=s}code;reason;name="\
ServerError";get unknown(){return ze.includes(this.code)}};function ie(r){return r instanceof u&&[15,16,17,18,19,21,23,24,28,29,30,33].includes(r.code)}var D=r=>Array.from(r,e=>e.toString(16).padStart(2,"0")).join(""),j=r=>Uint8Array.from(r.match(/../g)??[],e=>parseInt(e,16)),R=new TextEncoder,bt=new TextDecoder(
"utf-8",{fatal:!0,ignoreBOM:!0}),b=class{constructor(e){this.b=e;this.view=new DataView(e.buffer,e.byteOffset,e.byteLength)}b;at=0;view;fail(e){throw new TypeError(
`byte ${this.at-1}: no ${e}`)}uint(e){let t=this.at;return this.at+=e,e===1?this.view.getUint8(t):e===2?this.view.getUint16(t):this.view.getUint32(t)}int(){let e=this.
uint(1);if(e<128)return e;if(e>=224)return e-256;if(e>=204&&e<=206)return this.uint(1<<e-204);if(e>=208&&e<=210){let t=32-(8<<e-208);return this.uint(1<<e-208)<<
t>>t}return this.at--,Number(this.bigint())}bigint(){let e=this.b[this.at];return e!==207&&e!==211?BigInt(this.int64()):(this.at+=9,e===207?this.view.getBigUint64(
this.at-8):this.view.getBigInt64(this.at-8))}int64(){let e=this.b[this.at];return(e>=128&&e<204||e===207||e>=211&&e<224)&&this.fail("int"),this.int()}float(){let e=this.
uint(1);return this.at+=e===202?4:8,e===202?this.view.getFloat32(this.at-4):e===203?this.view.getFloat64(this.at-8):this.fail("float")}bool(){let e=this.uint(1);
return e===195||e!==194&&this.fail("bool")}take(e){if(this.at+=e,this.at>this.b.length)throw new RangeError("cut short");return this.b.subarray(this.at-e,this.at)}string(){
let e=this.uint(1);return bt.decode(this.take(e>=160&&e<192?e&31:e>=217&&e<=219?this.uint(1<<e-217):this.fail("string")))}bytes(){let e=this.uint(1);return e===
192?new Uint8Array:this.take(e>=196&&e<=198?this.uint(1<<e-196):this.fail("bytes"))}array(){let e=this.uint(1);return e>>4===9?e&15:e===220||e===221?this.uint(2<<
e-220):this.fail("array")}map(){let e=this.uint(1);return e>>4===8?e&15:e===222||e===223?this.uint(2<<e-222):this.fail("map")}nil(){return this.b[this.at]!==192?
!1:(this.at++,!0)}id(){let e=D(this.bytes());return/^0{16}/.test(e)?BigInt("0x"+e)?"#"+BigInt("0x"+e):"":e.replace(/^(.{8})(.{4})(.{4})(.{4})/,"$1-$2-$3-$4-")}value(){
let e=z(this.b,this.at);if(e<0)throw new RangeError("cut short");return this.take(e-this.at)}};function z(r,e){let t=n=>{let s=0;for(;n>0;n--)s=s*256+(r[e++]??NaN);
return s};for(let n=1;n>0;n--){let s=r[e++];if(s===void 0)return-1;if(!(s<128||s>=224||s>=192&&s<=195)){if(s<144)n+=2*(s&15);else if(s<160)n+=s&15;else if(s<192)
e+=s&31;else if(s<=198)e=t(1<<s-196)+e;else if(s===202||s===203)e+=s===202?4:8;else if(s>=204&&s<=211)e+=1<<(s&3);else if(s>=217&&s<=219)e=t(1<<s-217)+e;else if(s>=
220)n+=t(s&1?4:2)*(s>=222?2:1);else throw new TypeError(`byte ${s} begins no value`);if(!(e<=r.length))return-1}}return e}var y=class{b=new Uint8Array(256);view=new DataView(
this.b.buffer);n=0;get length(){return this.n}take(){let e=this.b.slice(0,this.n);return this.n=0,e}room(e){if(this.n+e>this.b.length){let t=new Uint8Array(2*(this.
n+e));t.set(this.b),this.b=t,this.view=new DataView(t.buffer)}return this.n+=e,this.n-e}raw(e){let t=this.room(e.length);return this.b.set(e,t),this}head(e,t,n){
let s=this.room(1+t);return this.b[s]=e,t===1?this.view.setUint8(s+1,n):t===2?this.view.setUint16(s+1,n):t===4&&this.view.setUint32(s+1,n),this}int(e){if(typeof e==
"number"&&!Number.isSafeInteger(e))throw new RangeError(`${e} is no whole number`);let t=Number(e);if(t>=0){if(t<128)return this.head(t,0,0);if(t<256)return this.
head(204,1,t);if(t<65536)return this.head(205,2,t);if(t<4294967296)return this.head(206,4,t)}else{if(t>=-32)return this.head(t&255,0,0);if(t>=-128)return this.head(
208,1,t);if(t>=-32768)return this.head(209,2,t);if(t>=-2147483648)return this.head(210,4,t)}let n=this.room(9);return this.b[n]=t<0?211:207,this.view.setBigInt64(
n+1,BigInt(e)),this}float(e,t){let n=this.room(1+t);return this.b[n]=t===4?202:203,t===4?this.view.setFloat32(n+1,e):this.view.setFloat64(n+1,e),this}bool(e){return this.
head(e?195:194,0,0)}nil(){return this.head(192,0,0)}string(e){let t=R.encode(e),n=t.length;return(n<32?this.head(160|n,0,0):n<256?this.head(217,1,n):n<65536?this.
head(218,2,n):this.head(219,4,n)).raw(t)}bytes(e){let t=e.length;return(t<256?this.head(196,1,t):t<65536?this.head(197,2,t):this.head(198,4,t)).raw(e)}array(e){
return e<16?this.head(144|e,0,0):e<65536?this.head(220,2,e):this.head(221,4,e)}map(e){return e<16?this.head(128|e,0,0):e<65536?this.head(222,2,e):this.head(223,
4,e)}id(e){if(!e)return this.nil();let t=(e[0]==="#"?BigInt(e.slice(1)).toString(16):e.replaceAll("-","")).padStart(32,"0");if(!/^[0-9a-f]{32}$/i.test(t))throw new TypeError(
`${e} is no id`);return this.bytes(Uint8Array.from(t.match(/../g),n=>parseInt(n,16)))}},re=r=>parseInt(r.replace(/\D+/,""))/8;function v(r,e){switch(e.is){case"\
bool":return r.bool();case"int":return r.int();case"bigint":return r.bigint();case"float32":case"float64":return r.float();case"string":return r.string();case"b\
ytes":return r.bytes().slice();case"time":return new Date(Number(r.bigint()/1000000n));case"duration":return Number(r.bigint())/1e6;case"id":return r.id();case"\
packed":return r.int()/e.scale;case"list":return Array.from({length:r.array()},()=>v(r,e.of));case"map":return Object.fromEntries(Array.from({length:r.map()},()=>[
r.string(),v(r,e.of)]));case"struct":{let t=Object.entries(e.of);if(!e.row){if(r.array()!==t.length)throw new TypeError("another struct");return Object.fromEntries(
t.map(([i,o])=>[i,v(r,o)]))}let n=r.bytes(),s=0;return Object.fromEntries(t.map(([i,o])=>{let h=re(o.as),a=0;for(let c=h;c-- >0;)a=a*256+n[s+c];return s+=h,o.as[0]!==
"u"&&a>=2**(8*h-1)&&(a-=2**(8*h)),[i,a/o.scale]}))}}}function oe(r,e){let t=r.findIndex((n,s)=>n!==e[s]);return t<0?r.length-e.length:r[t]-(e[t]??-1)}var ae=r=>!r.kind&&(r.type.is==="map"||r.type.is==="list");function Ve(r,e,t){let n=t.b[t.at],s=n>=196&&n<=198,i=s?wt(e.type,r.bases.get(e.n),t.bytes()):t.value().
slice();return!s&&i.length<64?r.bases?.delete(e.n):(r.bases??=new Map).set(e.n,i),i}function wt(r,e,t){let n=new b(e),s=new b(t),i=new y;if(s.int(),r.is==="map"){
let o=new Map,h=!0;for(let c of[n,s])for(let l=c.map();l>0;l--){let d=c.string();h&&=c===n||o.has(d),c.nil()?o.delete(d):o.set(d,c.value())}i.map(o.size);let a=[
...o.keys()];h||a.sort((c,l)=>oe(R.encode(c),R.encode(l)));for(let c of a)i.string(c).raw(o.get(c))}else{let o=[],h=n.array();for(let a=s.array();a>0;a--){s.array();
for(let c=s.int();o.length<c;h--)o.push(n.value());for(let c=s.int();c>0;c--,h--)n.value();for(let c=s.array();c>0;c--)o.push(s.value())}i.array(o.length+h);for(let a of o)
i.raw(a);i.raw(e.subarray(n.at))}return i.take()}function Ke(r,e,t,n){if(r.is==="map"){let s=(i,o)=>Object.hasOwn(i,o)?i[o]:void 0;for(let i of Object.keys({...e,
...t}).sort())k(s(e,i),s(t,i))||n(i,s(t,i),s(e,i));return}for(let[s,i,o,h]of Ae(e,t,r.kind==="array",k))for(let a=0;a<o||a<h;a++){let[c,l]=[a<o?e[s+a]:void 0,a<
h?t[i+a]:void 0];k(c,l)||n(i+Math.min(a,h),l,c)}}function*Ae(r,e,t,n){let[s,i,o,h]=[0,0,r.length,e.length],a=(d,f)=>s+d<o&&i+f<h&&n(r[s+d],e[i+f]),c=()=>{for(;a(
0,0);i++)s++},l=()=>{for(let d=1;d<Math.max(o-s,h-i);d++){if(a(d,d))return[d,d];if(!t&&a(d,0))return[d,0];if(!t&&a(0,d))return[0,d]}return[o-s,h-i]};for(c();s<o&&
i<h&&n(r[o-1],e[h-1]);h--)o--;for(;s<o||i<h;c()){let[d,f]=l();yield[s,i,d,f],s+=d,i+=f}}var Be=new WeakMap;function He({program:r,pattern:e},t){if(!r)return new RegExp(`^(?:${e})$`,"u").test(t);let n=Be.get(r)??r.tests.map(i=>new RegExp(i,"uy"));Be.
set(r,n);let s=new Set([0]);for(let i=0;s.size;i+=t.codePointAt(i)>65535?2:1){let o=new Set;for(let h of s){if(h<0)continue;let[a,...c]=r.steps[h],l=n[a];if(l.lastIndex=
i,l.test(t))for(let d of c)(l.lastIndex>i?o:s).add(d)}if(i===t.length)return s.has(-1);s=o}return!1}var Je=65516,B=r=>Object.prototype.toString.call(r).slice(8,-1),Xe=r=>B(r).endsWith("Array");function P(r,e,t){let n=typeof e=="string"?JSON.stringify(e.length>
40?e.slice(0,40)+"...":e):B(e)==="Date"?e.toJSON()??e:Object(e)===e?`this ${B(e)}`:String(e);throw new RangeError(`${r} cannot be ${n}: it must ${t}.`)}var Re=(r,e)=>B(
r)==="Object"?r:P(e,r,"be a plain object");function F(r,e){if(e>Je)throw new RangeError(`${r} cannot be sent: it takes ${e} bytes, and the limit is ${Je}.`)}var L=r=>r.
lo?[BigInt(r.lo),BigInt(r.hi)]:r.is==="bigint"||r.is==="duration"?[r.min??-(2n**63n),r.max??2n**64n-1n]:[r.min,r.max],W=r=>r.ints?.map(BigInt)??r.one,V=(r,e,t)=>(e===
void 0||r>=e)&&(t===void 0||r<=t),K=(r,e)=>r===void 0?e===void 0?"":` up to ${e}`:e===void 0?` from ${r} up`:` from ${r} to ${e}`;function Ye(r,e,t){let{mod:n}=r,
s=r.scale,i=r.as[0]==="u",o=2**(8*re(r.as)-(i?0:1)),h=d=>Math.sign(d)*Math.round(Math.abs(d*s)),a=h(r.min??(i||n?0:-o/s)),c=r.max===void 0?(n?h(n):o)-1:h(r.max),
l=typeof e!="number"?NaN:n?h(e%n+(e%n<0?n:0))%h(n):h(e);return V(l,a,c)?l:P(t,e,`be a number${K(a/s,c/s)}`)}function O(r,e,t,n="The value"){let s=c=>P(n,t,c),[i,
o]=L(e),h=(c,l)=>V(c,i,o)?c:s(`have a length${K(i,o)}${l}, not ${c}`),a=W(e);switch(a&&!a.some(c=>c==t)&&s(`be one of ${a.join(", ")}`),e.is){case"bool":typeof t!=
"boolean"&&s("be true or false"),r.bool(t);break;case"int":case"bigint":(typeof t=="bigint"||Number.isInteger(t))&&V(t,i,o)||s(`be a whole number${K(i,o)}`),typeof t==
"number"&&!Number.isSafeInteger(t)&&s("be a bigint, because a number this large is not exact"),r.int(t);break;case"float32":case"float64":{let c=e.is==="float32"?
Math.fround:Number;(typeof t!="number"||!V(c(t),e.min&&c(e.min),e.max&&c(e.max)))&&s(`be a number${K(i,o)}`),isFinite(t)&&!isFinite(c(t))&&s("fit into a float32"),
r.float(t,e.is==="float32"?4:8);break}case"string":typeof t!="string"&&s("be a string"),/\p{Cs}/u.test(t)&&s("be valid Unicode, without half of a surrogate pair"),
F(n,h(R.encode(t).length," bytes of UTF-8")),e.pattern&&!He(e,t)&&s(`match ${e.source??e.pattern}`),r.string(t);break;case"bytes":(!Xe(t)||![...t].every(c=>Number.
isInteger(c)&&c>=0&&c<256))&&s("be a Uint8Array"),h(t.length," bytes"),r.bytes(t);break;case"time":(B(t)!=="Date"||!(Math.abs(+t)<=9223372036854))&&s("be a Date\
 from 1677-09-22 to 2262-04-11"),r.int(BigInt(+t)*1000000n);break;case"duration":{let c=Number.isFinite(t)?BigInt(Math.trunc(t))*1000000n+BigInt(Math.round(t%1*
1e6)):NaN;V(c,i,o)||s(`be a number of milliseconds${K(Number(i)/1e6,Number(o)/1e6)}`),r.int(c);break}case"id":(typeof t!="string"||!(/^#\d+$/.test(t)?BigInt(t.slice(
1))<2n**64n:/^(([\da-f]-?){32})?$/i.test(t)))&&s("be an id: a UUID, or # and a number"),r.id(t||"#0");break;case"packed":r.int(Ye(e,t,n));break;case"list":Xe(t)||
s("be an array"),r.array(h(t.length,""));for(let c=0;c<t.length;c++)O(r,e.of,t[c],`${n}[${c}]`);break;case"map":{let c=Object.keys(Re(t,n)).map(l=>[l,R.encode(l)]).
sort(([,l],[,d])=>oe(l,d));r.map(h(c.length," entries"));for(let[l]of c)O(r,e.key??{is:"string"},l,`A key of ${n}`),O(r,e.of,t[l],`${n}[${JSON.stringify(l)}]`);
break}case"struct":{let c=Object.entries(e.of);c.length&&Object(t)!==t&&s(`be an object with ${Object.keys(e.of).join(", ")}`);let l=[];e.row||r.array(c.length);
for(let[d,f]of c)if(!e.row)O(r,f,t[d],`${n}.${d}`);else for(let m=0,g=Ye(f,t[d],`${n}.${d}`);m<re(f.as);m++,g>>=8)l.push(g);e.row&&r.bytes(Uint8Array.from(l))}}}
function H(r,e,t){let n=new y;return O(n,r,e,t),F(t,n.length),n.take()}var q=(r,e,t)=>v(new b(H(r,e,t)),r),he=r=>q({is:"id"},r,"The parent")||P("The parent",r,"\
be the id of an object"),ce=r=>q({is:"int",min:0,max:2**32-1},r,"A zone");var Me=r=>Object.entries(r.of);function Ze(r,e){let t=r.classes.map(n=>{let s=e.classes.find(i=>i.name===n.name);return{...n,fields:n.fields.map(i=>vt(i,s?.fields.
find(o=>o.n===i.n)))}});return{...r,classes:t}}function vt(r,e){let[t,n]=[le(r.type,e?.type),le(r.reply,e?.reply)];return k(t,r.type)&&k(n,r.reply)?r:{...r,type:t,
reply:n,zero:e.zero,longer:!0}}function le(r,e){if(!r?.of||r.is!==e?.is)return r;if(r.is!=="struct"){let s=le(r.of,e.of);return r.kind==="array"&&e.kind==="arra\
y"&&e.max>(r.max??0)?{...e,of:s}:{...r,of:s}}let[t,n]=[Me(r),Me(e)];return t.some(([s],i)=>s!==n[i]?.[0])?r:{...n.length>t.length?e:r,of:Object.fromEntries(n.map(
([s,i],o)=>[s,le(t[o]?.[1],i)??i]))}}var Ue=(r,e)=>k(r,e)||!!e&&!!r&&typeof r=="object"&&!(r instanceof Date)&&Object.keys(r).every(t=>Ue(r[t],e[t]));function T(r,e,t){
if(e===void 0)return t??_e(r);if(!r.of||Object(e)!==e)return e;let n=r.of;if(r.is==="struct")return Object.fromEntries(Me(r).map(([a,c])=>[a,T(c,e[a],t?.[a])]));
if(r.is==="map")return Object.fromEntries(Object.entries(e).map(([a,c])=>[a,T(n,c,t&&Object.hasOwn(t,a)?t[a]:void 0)]));let s=Array.from(e),i=r.kind==="array",o=t??
[],h=xt(i?o.slice(0,s.length):o,s,i);return Array.from({length:i?Math.max(r.max,s.length):s.length},(a,c)=>T(n,s[c],o[h[c]??c]))}function xt(r,e,t){let n=[],s=new Set,
i=new Map,o=0,h=a=>{for(;n.length<a;)n.push(n.length+o)};for(let[a,c,l,d]of Ae(r,e,t,(f,m)=>Ue(m,f))){h(c+d);for(let f=0;f<l;f++)s.add(a+f);for(let f=0;f<d;f++)
i.set(c+f,f<l?a+f:-1);o=a+l-c-d}h(e.length);for(let a of i.keys())s.delete(n[a]=[...s].find(c=>Ue(e[a],r[c]))??-1);for(let[a,c]of i)n[a]<0&&s.has(c)&&(n[a]=c);return n}
function _e(r){let[e=0,t=0]=L(r),n=Number(e),s=o=>W(r)?.find(h=>h==o)??W(r)?.[0]??o,i=s(e>0?e:t<0?t:0);switch(r.is){case"bool":return!1;case"id":return"";case"s\
tring":return s("\0".repeat(n));case"bytes":return new Uint8Array(n);case"time":return new Date(0);case"duration":return Number(i)/1e6;case"list":return Array.from(
{length:n},()=>_e(r.of));case"map":case"struct":return T(r,{},void 0);default:return i}}function G(r,e,t,n=!1){let s=r.kind.named.get(e);if(!s?.type||n!==(s.kind==="call"))throw new TypeError(`${r.kind.name} has no ${n?"call":"field"} ${e}.`);let i=`${r.
kind.name}.${e}`,o=r.kind.served.get(s.n);if(!o||r.unbound)throw new u(`The server's schema has no ${i}.`,o?23:4);if(s.send!=="all"&&!(s.send&&r.owned)&&!r.granted?.
includes(e))throw new u(`This client may not set or send ${i}.`,11);let h=H(o.type,s.longer?T(o.type,t,s.kind?void 0:r.o[e]):t,i);return{f:s,v:v(new b(h),s.type),
b:h}}function M(r,e,t){return!!r.kind.served.get(e.n)?.keywords?.split(/\W+/).includes(t)}function U(r){return r.nil()?{parent:"",zone:0}:(r.array(),{parent:r.id(),
zone:r.int()})}function I(r,e,t,n=!1){for(let s=e.nil()?0:e.map();s>0;s--)N(r,e.int(),e,t,n)}function N(r,e,t,n,s=!1){let i=r.kind.number.get(e);if(s&&i&&ae(i)&&
(t=new b(Ve(r,i,t))),i?.parts){t.array();for(let o of i.parts)N(r,o,t,n)}else i?n(i,t.nil()?C(i):v(t,i.type)):t.value()}function C(r){return r.zero&&v(new b(j(r.
zero)),r.type)}function k(r,e){if(r===e||typeof r!="object"||typeof e!="object"||!r||!e)return r===e||Object.is(r,e);if(r instanceof Date)return r.getTime()===e.
getTime();let t=Object.keys(r);return t.length===Object.keys(e).length&&t.every(n=>k(r[n],e[n]))}function S(r,e){return r?new Promise((t,n)=>{let s=()=>n(r.reason);r.aborted&&s(),r.addEventListener("abort",s),e.then(t,n).finally(()=>r.removeEventListener("a\
bort",s))}):e}function E(r){return new Promise(e=>setTimeout(e,r))}var Ie=2**31,de=class{context=0;session=0;over;failedOver=!1;waiting=new Map;lost=[];get idle(){
return!this.waiting.size}ask(e,t,n=0){let s=n+(this.context=this.context%(Ie-1)+1);return this.waiting.set(s,{done:e,again:t}),this.over&&queueMicrotask(()=>this.
answer(s,this.over)),s}answer(e,t,n){let s=this.waiting.get(e);this.waiting.delete(e),s?.done(t,n)}done(e,t=0){return new Promise((n,s)=>e(this.ask(i=>i?s(i):n(),
e,t)))}lose(e){this.session++;let t=new u(`The session ended before the answer came, so the outcome is unknown: ${e.message}`,18,e.reason);for(let[n,{again:s}]of Array.
from(this.waiting))this.answer(n,s?e:t)}failOver(e){let t=Array.from(this.waiting);this.failedOver=!0,this.lost=t.flatMap(([n,{again:s}])=>s?[]:n),e();for(let[n,
{again:s}]of t)s?.(n)}caughtUp(){for(let e of this.lost.splice(0))this.answer(e,new u("The session's daemon has failed, so the outcome is unknown.",18))}};var ue=1e4,fe=class{constructor(e,t,n,s){this.line=e;this.requests=t;this.view=n;this.listeners=s}line;requests;view;listeners;async call(e,t,n,{signal:s,timeout:i}={}){
s?.throwIfAborted();let{f:o,b:h}=G(e,t,n,!0),a=e.kind.served.get(o.n).timeout;i!==void 0&&!(i>0)&&P("The timeout",i,"be above 0");let c=Math.ceil(Math.min(i??a??
ue,a??36e5));return S(s,new Promise((l,d)=>{let f=this.requests.ask((p,w)=>{clearTimeout(g),p?d(p):l(v(w,o.reply))}),m=()=>this.requests.answer(f,new u("No answ\
er came, so the outcome is unknown.",18)),g=setTimeout(()=>g=setTimeout(m,this.line.resumesWithin),c);this.line.frame(11,5).int(f).int(e.ref).int(o.n).int(c).raw(
h)}))}async called(e){let t=e.int(),n=this.view.aliases.get(e.int()),s=n?.kind.number.get(e.int());e.int();let{session:i}=this.requests,o=(h,a)=>i===this.requests.
session?this.line.frame(18,4).int(t).int(h).string(a):null;try{if(!n||!s)throw new Error("The client does not know the object.");let h=v(e,s.type),a=this.listeners.
find(n,s.name);if(!a)throw new Error(`The client has no handler for ${n.kind.name}.${s.name}.`);let c=await a[s.name](n.o,h),l=n.kind.served.get(s.n).reply,d=H(
l,s.longer?T(l,c,void 0):c,`The answer to ${n.kind.name}.${s.name}`);o(0,"")?.raw(d)}catch(h){let a=String(h?.message??h).slice(0,1e3);o(22,a)?.nil()}}};function Fe(r,e){let t=!!e.anonymous,n=(s,i,o)=>`${s} ${i} on the server and ${o} in this client`;for(let s of r.classes){let i=e.classes.find(a=>a.name===s.name);
if(!i)continue;let[o,h]=[s,i].map(a=>`[${(t?a.parents:a.is.slice(0,-1))??""}]`);if(o!==h)return n(`class ${s.name} has the parents`,o,h);for(let a of s.fields){
let c=a.line&&i.fields.find(l=>l.n===a.n);if(c&&!kt(a,c,t))return n(`class ${s.name}: field ${a.n>>4&960|a.n&63} is`,a.line,c.line??c.name)}}for(let[s,i]of Object.
entries(r.uberdogs)){let o=e.uberdogs[s];if(o&&i!==o)return n(`uberdog ${s} is a`,i,`a ${o}`);if(o&&t&&r.anonymous.includes(s)!==e.anonymous.includes(s))return`\
uberdog ${s} is anonymous in only one of the schemas`}}function kt(r,e,t){return r.line===e.line?!0:["name","kind","parts","zero","send","latest","position","in\
put"].every(n=>`${r[n]}`==`${e[n]}`)&&(!t||r.keywords?.replace(" index","")===e.keywords?.replace(" index",""))&&["type","reply"].every(n=>!r[n]||Ce(r[n],e[n],t)||
Ce(e[n],r[n],t))}function Ce(r,e,t){let n=l=>`${[t?l.kind??l.is:l.is.replace("big",""),l.as,l.scale,l.mod,l.is==="struct"&&Object.keys(l.of)]}`,s=l=>l.is==="str\
uct"?Object.values(l.of):l.of?[l.of,l.key??{is:"string"}]:[];if(n(r)!==n(e)||!s(r).every((l,d)=>Ce(l,s(e)[d],t)))return!1;if(!t)return!0;let i=W(e);try{i?.forEach(
l=>O(new y,r,l))}catch{return!1}let[o=-1/0,h=1/0]=L(r),[a=-1/0,c=1/0]=L(e);return!!i||!r.one&&(!r.source||r.source===e.source)&&o<=a&&c<=h}var pe=class{constructor(e,t,n){this.schema=e;this.follows=t;this.invoke=n;this.adopt(this.server=e)}schema;follows;invoke;kinds=[];server;known=new Map;named(e){
return this.known.get(e)}adopt(e){let t=e===this.schema||this.follows?this.schema:Ze(this.schema,e),n=e===t?void 0:Fe(e,t);if(this.follows)this.schema=e;else if(n)
return n;this.server=e;for(let s of(this.follows?e:t).classes)this.update(s,!n);for(let s of this.known.values())s.served=new Map(e.classes.find(i=>i.name===s.name)?.
fields.map(i=>[i.n,i]));return this.number(e.classes.map(s=>s.name)),n}number(e){this.kinds=e.map(t=>this.named(t))}update(e,t){let n=this.named(e.name)??{make:{
[Symbol.toStringTag]:"Thing"}},{invoke:s}=this,i=e.fields.map(o=>Object.assign(t&&n.number?.get(o.n)||{},o,{hidden:this.schema.strict&&o.hidden,longer:o.longer}));
for(let o of i)(o.kind==="event"||o.kind==="call")&&(n.make[o.name]=function(...h){return s(this,n.named.get(o.name)??o,...h)});this.known.set(e.name,Object.assign(
n,e,{fields:i,number:new Map(i.map(o=>[o.n,o])),named:new Map(i.map(o=>[o.name,o]))}))}};var me=class{established=!1;logins=new Set;current;closed=!1;inside=!1;runs=new Set;held=new Set;close(e){this.current&&(this.current.lost=e),this.current=void 0,
this.established=!1,this.closed=!0}open(){this.closed=!1;for(let e of this.held)e()}async login(e){let t=this.current={keys:new Set};this.runs.add(t);try{let n;
try{this.inside=!0,n=e(t)}finally{this.inside=!1}await n}finally{this.runs.delete(t),this.current===t&&(this.current=void 0)}}runOf(e){return this.inside||this.
current?.keys.has(e)?this.current:void 0}pass(e,t,{call:n,signal:s,timeout:i}={}){let o=n&&this.current&&!this.established&&(this.runOf(e)||this.logins.has(n));
if(o&&this.logins.add(n),!this.closed||o||this.runOf(e))return t();for(let a of this.runs)if(a.lost&&a.keys.has(e))return Promise.reject(a.lost);let h;return S(
s,new Promise((a,c)=>{let l=i&&setTimeout(()=>c(new u("The request was not sent, because the player is not logged in again yet.",16)),i);h=()=>{clearTimeout(l),
this.held.delete(d)};let d=()=>{h();try{a(t())}catch(f){c(f)}};this.held.add(d)})).finally(()=>h())}};var ge=class{grounds=new Map;hear(e){let t=e.id();this.grounds.delete(t),!e.nil()&&(e.array(),this.grounds.set(t,{Start:e.int(),Cols:e.int(),Rows:e.int(),Cell:e.
float(),Hysteresis:(e.int(),e.float())}))}clear(){this.grounds.clear()}step(e,t,n){let s=t&&this.grounds.get(e.o.parent),i=e.o.zone-(s?.Start??0);if(!s||i<0||i>=
s.Cols*s.Rows)return;let o=s.Hysteresis/s.Cell,h=(g,p,w)=>(g=g/s.Cell+p/2)>=w-o&&g<=w+1+o,a=g=>h(g.X,s.Cols,i%s.Cols)&&h(g.Y,s.Rows,Math.floor(i/s.Cols));if(a(t))
return;let c=t.X/s.Cell+s.Cols/2,l=t.Y/s.Cell+s.Rows/2;if(c>=0&&c<s.Cols&&l>=0&&l<s.Rows)return{parent:e.o.parent,zone:s.Start+Math.floor(l)*s.Cols+Math.floor(c)};
let[d,f]=[s.Cols*s.Cell/2,s.Rows*s.Cell/2],m=g=>Math.hypot(Math.max(0,Math.abs(g.X)-d),Math.max(0,Math.abs(g.Y)-f));if(!(n&&!a(n)&&m(t)<=m(n)))throw new RangeError(
`The position of ${e.kind.name} cannot be ${t.X}, ${t.Y}: it must be within ±${d}, ±${f}, the grid.`)}};var ye=class{lists=new Map;add(e,t){let n={handlers:t};return this.lists.set(e,[...this.of(e),n]),()=>{n.handlers={},this.lists.set(e,this.of(e).filter(s=>s!==n))}}find(e,t){
return this.all(e).find(n=>n.handlers[t])?.handlers}tell(e,t,...n){for(let s of this.all(e))(e.o.here||t==="leave")&&A(()=>s.handlers[t]?.(e.o,...n))}all(e){return e.
kind.is.flatMap(t=>this.of(t))}of(e){return this.lists.get(e)??[]}},Qe=r=>console.error("otpd: A handler failed:",r);function A(r){try{let e=r();e instanceof Promise&&
e.catch(Qe)}catch(e){Qe(e)}}var Le=32767,et=120,tt=500,be=class{constructor(e,t,n,s){this.line=e;this.requests=t;this.view=n;this.gate=s}line;requests;view;gate;session=0;handle=0;all=new Map;open(e,t,n){
return this.add(e,st(t,n))}follow(e,t,n){if(!this.view.of(t).owned)throw nt(t.type);return q({is:"int",min:0,max:255},n,"The number of outer parents"),this.add(
e,{id:t.id,outer:n})}reopen(){for(let[e,t]of this.all)t.wish&&t.session!==this.session&&this.again(e,t,et)}async closed(e){let{session:t}=this,n=this.all.get(e);
!n?.origin||n.orphaned||(n.orphaned=!0,await E(tt),t===this.session&&JSON.stringify(n.wish)===n.origin&&"zones"in n.wish&&await this.again(e,n,et),n.orphaned=!1)}loggedOut(){
for(let e of this.all.values())e.orphaned&&(e.wish=void 0)}ofLogin(){return[...this.all.values()].flatMap(e=>e.origin&&e.wish?[[e.origin,e.wish]]:[])}restore(e){
return Promise.all(e.map(([t,n])=>{let s={origin:t,wish:n};return this.again(this.keep(s),s,0)}))}keep(e){if(this.all.size>=Le)throw new RangeError(`A client ca\
nnot have more than ${Le} interests.`);do this.handle=this.handle%Le+1;while(this.all.has(this.handle));return this.all.set(this.handle,e),this.handle}async add(e,t){
let n=this.gate.runOf(e),s=n&&JSON.stringify(t),i=n&&[...this.all].find(([,l])=>l.origin===s&&l.run!==n),o=Object.assign(i?.[1]??{},{run:n,origin:s}),h=i?.[0]??
this.keep(o),a=o.dropped??=new Promise(l=>o.drop=l),c=l=>this.gate.pass(e,()=>this.ask(h,o,l));try{await c(t)}catch(l){throw o.wish||this.all.delete(h),l}return{
dropped:a,alter:async(l,...d)=>c(st(l,d)),close:async()=>{let{session:l}=this;this.all.get(h)===o&&(this.all.delete(h),o.session===l&&await this.requests.done(d=>this.
line.frame(203,2).int(d).int(h)).catch(d=>{if(l===this.session)throw d}))}}}async ask(e,t,n,s=0){if(this.all.get(e)!==t)throw new u("The interest is closed.",30);
let i=this.view.objects.get(n.id);if("outer"in n&&!i?.owned)throw nt("object");t.session=this.session,await this.requests.done(o=>"outer"in n?this.line.frame(205,
4).int(o).int(e).int(i.ref).int(n.outer):n.zones.reduce((h,a)=>h.int(a),this.line.frame(200,4).int(o).int(e).id(n.id).array(n.zones.length)),s),t.wish=n}async again(e,t,n){
let{session:s}=this,{wish:i}=t;for(;s===this.session&&t.wish===i&&this.all.get(e)===t;n--){try{return await this.ask(e,t,i,Ie)}catch(o){if(s!==this.session||t.wish!==
i)return;if(!n||!ie(o)){this.all.delete(e)&&t.drop?.(o);return}}await E(tt)}}};function st(r,e){return F("The interest",18+5*e.length),{id:he(r),zones:e.map(ce).
sort((t,n)=>t-n)}}function nt(r){return new u(`This client may not follow the ${r}, because it does not own it.`,11)}var we=(r,e)=>r-e<<16>>16>0;function J(r,e,t){return we(t,r.heard.get(e)??r.serial)?(r.heard.set(e,t),!0):!1}function X(r,e,t){let n=r.pending.get(e)??{count:0,truth:e?r.o[e.name]:{parent:r.o.parent,zone:r.o.zone}};n.count++,r.pending.set(e,n),e?r.o[e.name]=t:Object.assign(
r.o,t),r.store?.changed()}function Y(r,e,t,n,s){let i=e.pending.get(t);i&&(n.has(t)&&(!t?.latest||!s||J(e,t,s))&&(i.truth=n.get(t)),i.heard=!1,!(--i.count>0)&&(e.
pending.delete(t),t?r.show(e,t,i.truth,!1):r.moved(e,i.truth)))}var it=200,Tt=1100,ve=class{constructor(e,t){this.line=e;this.view=t}line;view;counters=new Map;repeating=!1;set(e,t){for(let i of t){let o=e.sent.find(a=>a.f===
i.f&&!a.past);o?(o.past=!0,e.o[i.f.name]=i.v,e.store?.changed()):X(e,i.f,i.v);let h=(this.counters.get(e.o.id)??0)+1&65535;this.counters.set(e.o.id,h),e.sent.push(
{...i,serial:h,at:performance.now()})}e.sent=e.sent.slice(-64);let n=this.line.datagrams&&!e.streaming&&!e.sent.some(i=>i.streamed&&!i.past),s=new y;for(let i of e.
sent)i.past||i.streamed||!this.line.open||(!n||s.length+i.b.length>Tt?this.stream(e,i):this.latest(s.array(5).int(111),e,i));s.length&&this.line.datagram(s.take()),
this.repeating||this.repeat()}latest(e,t,n){e.int(t.ref).int(n.serial).int(n.f.n).raw(n.b)}stream(e,t){t.streamed=!0,this.latest(this.line.frame(111,4),e,t)}failOver(){
for(let e of this.view.objects.values())for(let t of e.sent)t.streamed=!1;this.repeating||this.repeat()}repeat(){this.repeating=!1;for(let e of this.view.objects.
values())for(let t of e.sent)t.past||t.streamed||(this.line.open&&performance.now()-t.at>=it?this.stream(e,t):this.repeating=!0);this.repeating&&setTimeout(()=>this.
repeat(),it/4)}done(e,t,n){let s=e.sent.filter(i=>!we(i.serial,t));e.sent=e.sent.filter(i=>we(i.serial,t));for(let i of s){let o=new Map(i.serial===t?[[i.f,i.v]]:
[]);i.past||Y(this.view,e,i.f,o,n)}}refused(e,t,n,s){let i=e.sent.find(h=>h.serial===t);if(!i||i.past)return;i.past=!0,U(s);let o=new Map;I(e,s,(h,a)=>o.set(h,a)),
Y(this.view,e,i.f,o,s.int()),console.warn(`otpd: Setting ${e.kind.name}.${i.f.name} failed:`,n.message)}};function rt(r){let e=Array.isArray(r)?r:String(r).replace(/[?#].*/,"").split(","),t=e.map(n=>n.trim()).filter(n=>n||e.length===1);if(!t.length)throw new TypeError(
"The list of server addresses is empty.");return t}function We(r){let e=globalThis.location,t=r.replace(/^ws(s?:\/\/)/i,"http$1");!/^[^/]*:\/\//.test(t)&&/^(localhost|[\w-]+[.:]|\[)/.
test(t)&&(t=`${/^(localhost|127\.[\d.]+|\[::1])([:/]|$)/.test(t)&&e?.protocol!=="https:"?"http":"https"}://${t}`);try{let{protocol:n,host:s,pathname:i}=new URL(
t,e?.href);if(/^https?:$/.test(n))return`${n}//${s}${i.replace(/[^/]*\.(json|html?|php)$/,"").replace(/\/?$/,"/")}`}catch{}throw new TypeError(`"${r}" is not a \
server address. Use one such as https://play.example.com:7198.`)}function Z(r,e){let{protocol:t,pathname:n}=new URL(r);return We(e.includes("/")?new URL(e,r).href:
`${t}//${e}${n}`)}async function _(r,e){let t=0;try{let n=await fetch(r+e,{signal:AbortSignal.timeout(1e4)});return t=n.status,await(n.ok?n.json():Promise.reject(
await n.text()))}catch(n){let s=t?`The answer from ${r}${e} (status ${t}) is not that of a running otpd.`:`The server at ${r} does not answer.`;throw Object.assign(
new Error(s,{cause:n}),{status:t})}}async function xe(r){try{return(await _(r,"agents")).map(e=>Z(r,e))}catch{return[]}}function ke(r){return r.map(e=>({url:e,rank:Math.
random()})).sort((e,t)=>e.rank-t.rank).map(e=>e.url)}var Te="otpd session ",jt=250;function qe(r){try{return globalThis.document&&r(sessionStorage)}catch{return}}function ot(r){qe(e=>e.setItem(Te+r.pass.id,JSON.stringify(
r)))}function Q(r){return qe(e=>{let t=!!e.getItem(Te+r);return e.removeItem(Te+r),t})??!0}async function at(r){let e=qe(s=>Object.keys(s).filter(i=>i.startsWith(
Te)).map(i=>JSON.parse(s.getItem(i))))??[],t=[],n;for(let s of e.sort((i,o)=>o.left-i.left))Date.now()-s.left>s.pass.linger?Q(s.pass.id):(r.some(i=>i===s.pass.url||
s.given.includes(i))||(n??=await xe(r[0])).includes(s.pass.url))&&t.push(s);return t}function ht(r,e){if(r.player!==e)return!1;let[t]=performance.getEntriesByType(
"navigation");return e!==void 0||t?.type==="reload"&&r.left>Date.now()-performance.now()-jt}var Se=[1,126,155],St=[...Se,0,128,153,345,346,347,348],Et=[108,113],ct=2,$t=500,Ot=2,Pt=20,At=3e3,Rt=3e3,Mt=/^(failed to fetch|fetch failed|terminated$|load failed|network ?error)/i,
Ut=r=>r?.name==="TimeoutError"||r?.name==="TypeError"&&Mt.test(r.message),je=class{constructor(e,t,n,s){this.given=e;this.options=t;this.parts=n;this.login=s;this.
closed=new Promise(i=>this.end=i)}given;options;parts;login;account="";closed;session=0;online=!0;loggedIn=!1;resuming;left;listening=new AbortController;end;ready;refuse;start(){
let{signal:e}=this.listening,t=new Promise((n,s)=>(this.ready=n,this.refuse=s));return this.options.signal?.addEventListener("abort",()=>this.close(),{signal:e}),
globalThis.document&&(addEventListener("pagehide",n=>this.hide(n.persisted),{signal:e}),addEventListener("pageshow",n=>n.persisted&&this.show(),{signal:e})),this.
connect().catch(n=>{this.refuse(n),this.close()}),t}close(e=new u("The world was closed.",0)){let{line:t,requests:n,gate:s}=this.parts;n.over||(n.over=e,this.listening.
abort(),this.left&&Q(this.left),t.frame(3,0),t.close(),this.refuse(e),this.lose(e),s.open(),this.end(e))}ended(e){let{line:t,gate:n}=this.parts,s=this.resuming||
St.includes(e.reason)||this.session&&n.current&&Et.includes(e.reason);if(!this.options.login||!t.known||!s)return this.close(e);t.restart(Se.includes(e.reason)),
this.lose(e),this.connected(!1)}connected(e){e===this.online||this.parts.requests.over||(this.online=e,A(()=>this.options.connected?.(e)))}state(e,t){let{gate:n,
interests:s}=this.parts,i=n.established&&e<ct;this.account=t,n.established=e>=ct,i&&(this.loggedIn=!1,s.loggedOut()),!(!this.resuming||this.loggedIn)&&(i?(this.
resuming=void 0,this.welcomed()):this.restore(this.resuming))}async welcomed(){let{session:e}=this,{gate:t,interests:n,requests:s}=this.parts;for(let i=1,o=0;e===
this.session;i++){try{let h=t.login(a=>this.login(a,!e));return e&&this.watchLogin(),await h,e!==this.session?void 0:(this.loggedIn=!0,n.reopen(),t.open(),this.
ready())}catch(h){if(e!==this.session)return;let a=h?.name==="SyntaxError"||e&&h instanceof u&&h.code===1;if(!(h?.retry??(a?++o<=Pt:Ut(h)||(e||s.failedOver)&&ie(
h)))||!e&&i>Ot)return this.refuse(h),this.close(h instanceof u?h:new u(`The login failed: ${h}`,0))}await E($t*Math.min(i,10)*(.5+Math.random()/2))}}async watchLogin(){
let{gate:e,requests:t}=this.parts,{current:n}=e;for(;n&&n===e.current;){let{context:s}=t,i=e.established&&t.idle;if(await E(At),n===e.current&&i&&s===t.context)
return e.open()}}async connect(){let{line:e,requests:t,classes:n,gate:s}=this.parts,i=await(this.options.login?at(this.given):[]);if(t.over)return;let o=i.filter(
h=>Q(h.pass.id)).find(h=>ht(h,this.options.player));if(!o)return e.start();this.resuming=o,t.context=o.context,n.number(o.names),s.logins=new Set(o.logins),s.established=
o.established,e.resume(o.pass,n.schema.hash)}async restore(e){let{session:t}=this,{view:n,interests:s}=this.parts;this.loggedIn=!0;let i=!1,o=E(Rt).then(()=>i=!0),
h=()=>!i&&t===this.session&&e.owned.some(([a])=>!n.objects.get(a)?.owned);for(;h();)await Promise.race([n.changed(),o]);if(t===this.session){for(let[a,c]of e.owned)
n.objects.has(a)&&(n.objects.get(a).granted=c);await s.restore(e.interests),t===this.session&&(this.resuming=void 0,this.ready())}}hide(e){let{line:t,gate:n,requests:s,
classes:i,view:o,interests:h}=this.parts,a=t.returns;if(a&&this.options.login&&(this.loggedIn||this.resuming)){let{interests:c,owned:l}=this.resuming??{interests:h.
ofLogin(),owned:[...o.objects.values()].filter(d=>d.owned).map(d=>[d.o.id,d.granted])};this.left=a.id,ot({pass:a,given:this.given,player:this.options.player,left:Date.
now(),established:n.established,context:s.context,names:i.kinds.map(d=>d?.name),logins:[...n.logins],interests:c,owned:l})}else e||this.close()}show(){this.left&&
!Q(this.left)&&this.ended(new u("Another page of this tab has taken the session.",0,128)),this.left=void 0}lose(e){let{gate:t,grids:n,requests:s,view:i,interests:o}=this.
parts;o.session=++this.session,this.resuming=void 0,this.loggedIn=!1,this.account="",t.close(e),n.clear(),s.lose(e),i.clear()}};var ee=3e3,lt=15e3;function Ge(r,e){if(!("WebTransport"in globalThis))return["websocket"];if(e)return[e];let t=globalThis.navigator?.userAgent??"";return t.includes(
"AppleWebKit")&&!/Chrom(e|ium)\//.test(t)||new URL(r).pathname!=="/"?["websocket"]:["webtransport","websocket"]}async function dt(r,e,t,n=ee){let{protocol:s,host:i,
hostname:o,pathname:h}=new URL(r),a=s==="http:",c=a&&h==="/"?await _(r,"client.json"):{addr:i};return(c.url||c.addr===o)&&(c.addr=i),e==="webtransport"?It(r,c,t,
n):Ft(r,`${a?"ws":"wss"}://${c.addr}${h}`,t,n)}async function It(r,e,t,n){let s=e.pin&&{serverCertificateHashes:[{algorithm:"sha-256",value:j(e.pin)}]},i=new WebTransport(
`https://${e.addr}/`,s||{});i.closed.catch(()=>{});let o,h=await new Promise((p,w)=>{o=setTimeout(w,n),i.ready.then(()=>i.createBidirectionalStream()).then(p,w)}).
catch(p=>{throw i.close(),new Error(`The server at ${r} does not answer by WebTransport.`,{cause:p})}).finally(()=>clearTimeout(o)),a=h.writable.getWriter(),{datagrams:c}=i,
l=(c.createWritable?.()??c.writable).getWriter(),d=!0,f=(p,w)=>{d&&t.closed(p,w),d=!1},m=async(p,w)=>{let x=p.getReader();for(let $;!($=await x.read()).done;)w(
$.value)},g=()=>i.closed.then(p=>f(p.closeCode??0,p.reason??""),()=>f(0,""));return m(h.readable,p=>t.stream(p)).then(g,g),m(c.readable,p=>t.datagram(p)).catch(
()=>{}),{url:r,carrier:"webtransport",send:p=>{a.write(p).catch(()=>{})},sendDatagram:p=>{l.write(p).catch(()=>{})},close(){a.close().catch(()=>{}),setTimeout(()=>d&&
i.close(),ee)}}}var Ct=4e3;function Ft(r,e,t,n){return new Promise((s,i)=>{if(!globalThis.WebSocket)throw new Error("This runtime has no WebSocket. Use Node.js \
22, or Node.js 20 with --experimental-websocket.");let o=new WebSocket(e);o.binaryType="arraybuffer",o.onmessage=c=>t.stream(new Uint8Array(c.data));let h=()=>{
clearTimeout(a),o.onerror=null,o.close(),i(new Error(`The server at ${e} does not answer.`))},a=setTimeout(h,n);o.onerror=h,o.onopen=()=>{clearTimeout(a),o.onerror=
null,s({url:r,carrier:"websocket",send:c=>o.send(c),close:()=>o.close()})},o.onclose=c=>t.closed(Math.max(0,c.code-Ct),c.reason)})}var ft=250,Lt=5e3,Wt=2e3,qt=50,Gt=1e3,ut=1e4,Nt=3e3,pt=3e5,Ee=class{constructor(e,t,n,s){this.given=e;this.only=t;this.roams=n;this.line=s;this.at=e[0]}given;only;roams;line;at;successor;heirs=[];others=[];tries=0;refreshed=-1/0;first;turn=0;last;running=!1;began=0;wait=ft;next=0;best;transport=0;penalty=ut;ways(){
return this.given.flatMap(e=>Ge(e,this.only).map(t=>[e,t]))}async run(){if(!this.running){for(this.running=!0;this.line.needs();){let e=performance.now();e>=this.
next&&(this.began||=e,e-this.began>Lt&&(this.wait=Math.min(2*this.wait,Wt)),this.next=e+(this.tries||!this.heirs.length?this.wait:qt)*(.5+Math.random()),this.attempt(
this.last=this.where(e),!1),this.tries++),await new Promise(t=>setTimeout(t,this.next-e))}this.running=!1}}found(e){if(e.url!==this.at&&(this.refreshed=-1/0,this.
successor=void 0),this.at=e.url,this.first=void 0,this.reset(),this.best??=e.carrier,!(e.carrier===this.best||this.best==="websocket"))return setTimeout(()=>this.
attempt(this.at,!0),Math.max(ut,this.transport-performance.now()))}reset(){this.began=this.tries=0,this.wait=ft}refresh(){!this.roams||performance.now()-this.refreshed<
pt||(this.refreshed=performance.now(),xe(this.at).then(e=>e.length&&(this.others=e)))}moved(e,t){this.first=this.at=Z(e,t),this.refreshed=-1/0}inherit(e){this.heirs=
e.map(t=>Z(this.at,t))}drains(e){try{this.successor=e?Z(this.at,e):void 0}catch{}}restart(e){this.first=this.successor??e,this.heirs=[],this.refreshed=-1/0}mute(){
this.only||(this.transport=performance.now()+this.penalty,this.penalty=Math.min(2*this.penalty,pt))}where(e){let{first:t}=this;if(this.first=void 0,t)return t;if(this.
line.returns()&&!(this.roams&&e-this.began>Nt))return[this.at,...this.heirs][this.tries%(this.heirs.length+1)];let n=this.turn++%2&&this.others.length?this.others:
[...new Set([this.successor??this.at,...this.heirs,...this.given])];return ke(n).find(s=>s!==this.last)??n[0]}async attempt(e,t){let n=performance.now(),s=(t||n>=
this.transport)&&(this.only??this.best)!=="websocket",i=Ge(e,this.only).find(o=>o==="websocket"?!t:s);if(i){i==="webtransport"&&(this.transport=n+Gt);try{this.line.
offer(await this.line.dial(e,i),t)}catch{}}}};var te=class{low=-1/0;high=1/0;at=0;jumps=0;roundTrip;sample(e,t,n,s){if(s<e||n<t)return;let i=(s-this.at)*5e-5,o=Math.max(n-s,this.low-i),h=Math.min(t-e,this.high+
i),a=o>h;a&&this.jumps++,this.low=a?n-s:o,this.high=a?t-e:h,this.at=s,this.roundTrip=Math.max(0,s-e-(n-t))}time(e){return e+(this.high===1/0?performance.timeOrigin:
(this.low+this.high)/2)}},Ne=class{constructor(e,t=200){this.between=e;this.delay=t}between;delay;samples=[];snapshot=!1;set(e,t){this.samples=[{at:e,v:t}],this.
snapshot=!0}add(e,t){this.snapshot&&e<=this.samples[0].at&&(this.samples[0].at=e-Math.max(this.delay,200)),this.snapshot=!1;let n=this.samples.findIndex(s=>s.at>=
e);n<0?this.samples.push({at:e,v:t}):this.samples.at(-1).at===e?this.samples[n].v=t:n>0&&this.samples[n].at>e&&this.samples.splice(n,0,{at:e,v:t}),this.samples.
length>32&&this.samples.shift()}at(e){let t=e-this.delay;for(;this.samples.length>2&&this.samples[1].at<=t;)this.samples.shift();let[n,s]=this.samples;if(!n||!s||
t<=n.at)return n?.v;let i=s.at-n.at>5*this.delay?s.at-this.delay:n.at;if(t<=s.at)return this.between(n.v,s.v,Math.max(0,(t-i)/(s.at-i)));let o=t-s.at,h=Math.min(
o,this.delay,Math.max(0,6*this.delay-o));return h>0?this.between(n.v,s.v,1+h/(s.at-i)):s.v}};var Dt=500,zt=350,mt=1e4,Vt=5e3,Kt=3e4,$e=class{constructor(e,t,n,s){this.ends=s;this.search=new Ee(e,t,n,{needs:()=>this.needs,returns:()=>!!this.pass.token,dial:(i,o)=>this.
dial(i,o),offer:(i,o)=>this.needs||o&&this.open&&i.carrier!==this.carrier?this.use(i):i.close()})}ends;clock=new te;search;carrier="websocket";open=!1;begun=!1;link;pass={
id:"",token:"",linger:0,beat:2e3};anew="";again=!1;over=!1;answered=!1;trial;out=new y;queued=0;sent=0;kept=[];received=0;rest=new Uint8Array;heardAt=0;beatAt=0;owed=0;doubtful=!1;probed=!1;doubting;leaving;timers=[];async start(){
let e=this.search.ways();for(let t;!this.over&&(t=e.shift());){let n=await this.dial(...t,e.length?ee:lt).catch(i=>e.length?void 0:Promise.reject(i));if(!n)continue;
if(this.over)return n.close();this.use(n);let s=!e.length||await new Promise(i=>{this.trial=i,this.leaving=setTimeout(i,ee)});if(this.trial=void 0,s){let i=()=>this.
ends.fail(new u(`The server at ${n.url} does not answer.`,0));!this.over&&!this.known&&(this.leaving=setTimeout(i,Kt));return}clearTimeout(this.leaving),this.hangUp()}}resume(e,t){
this.pass={id:e.id,token:e.token,linger:e.linger,beat:e.beat},this.search.at=e.url,this.anew=t,this.leave(),this.search.run()}restart(e){this.search.restart(e?void 0:
this.link?.url),this.hangUp(!0),clearTimeout(this.leaving),this.pass.token=this.anew="",this.begun=!1,this.discard(),this.again=!0,this.search.run()}close(){this.
flush(),this.over=!0,this.trial?.(!0),this.hangUp(),clearTimeout(this.leaving)}get returns(){return this.pass.token?{...this.pass,url:this.search.at}:void 0}get resumesWithin(){
return this.pass.linger+Vt}get known(){return!!this.pass.id}get datagrams(){return this.open&&!!this.link.sendDatagram}frame(e,t){return this.queued++||queueMicrotask(
()=>this.flush()),this.out.array(t+1).int(e)}datagram(e){this.link.sendDatagram(e),this.expect()}greet(e){this.sent++,this.link.send(e.take())}flush(){if(!this.
queued||!this.begun)return;let e=this.out.take();this.kept.push({b:e,from:this.sent,end:this.sent+=this.queued}),this.queued=0,this.open&&(this.link.send(e),this.
owed||=performance.now(),this.expect())}discard(){this.queued=0,this.out.take(),this.kept=[]}acknowledged(e){this.kept=this.kept.filter(t=>t.end>e)}ping(){return this.
frame(115,1).int(Math.round(performance.now()*1e3))}tick(e){this.datagrams?this.datagram(new y().array(2).int(115).int(Math.round(performance.now()*1e3)).take()):
this.ping(),this.search.refresh(),this.timers[0]=setTimeout(()=>this.tick(e-1),e>0?200:5e3)}beat(){let e=this.beatAt=performance.now();if(this.datagrams&&this.owed&&
e-this.owed>mt&&e-this.heardAt<mt)return this.search.mute(),this.hangUp(),this.lost(0,"");this.link.send(new y().array(2).int(5).int(this.received).take()),e-this.
heardAt>1e3&&this.ping(),clearTimeout(this.timers[1]),this.timers[1]=setTimeout(()=>this.beat(),this.pass.beat)}hear(e){clearTimeout(this.doubting),this.doubting=
void 0,!this.probed&&this.datagrams&&this.search.heirs.length&&this.expect(),this.probed=!1,this.heardAt=performance.now(),this.doubtful&&(this.doubtful=!1,this.
open&&(this.search.reset(),this.ends.connected(!0)));try{e(),this.open&&this.heardAt-this.beatAt>1.5*this.pass.beat&&this.beat()}catch(t){console.error("otpd:",
t),this.ends.fail(new u(`The server sent something that the client cannot read: ${t.message}`,0))}}stream(e){let{link:t}=this;if(this.answered=!0,this.owed=0,this.
trial&&clearTimeout(this.leaving),this.trial?.(!0),this.rest.length){let s=new Uint8Array(this.rest.length+e.length);s.set(this.rest),s.set(e,this.rest.length),
e=s}let n=0;for(let s;n<e.length&&(s=z(e,n))>0;n=s)if(this.received++,this.take(e.subarray(n,s)),this.over||this.link!==t)return;this.rest=e.slice(n)}take(e){let t=new b(
e);t.array();let n=t.int();switch(n){case 2:return this.pass.id=t.id(),t.bytes(),t.int(),this.pass.beat=Math.min(2e3,t.int()/3||2e3),this.carry(),this.ends.hear(
n,t);case 9:this.pass.token=D(t.bytes()),this.pass.linger=t.int();return;case 8:{this.received--,this.pass.token=D(t.bytes());let s=t.int();this.anew&&(this.sent=
s),this.anew="",this.acknowledged(s);for(let i of this.kept){let o=0;for(let h=i.from;h<s;h++)o=z(i.b,o);this.link.send(i.b.slice(o))}return this.carry()}case 28:
return this.pass.token=D(t.bytes()),this.discard(),this.sent=this.received=0,this.ends.hear(n,t),this.link&&this.carry();case 27:return this.search.inherit(Array.
from({length:t.array()},()=>t.string()));case 24:return this.received--,this.search.moved(this.link.url,t.string()),this.hangUp(!0),void this.search.run();case 4:{
let s=t.int();return this.ends.ended(new u(t.string(),0,s))}case 6:return this.acknowledged(t.int());case 116:{let[s,i,o]=[t.int()/1e3,Number(t.bigint())/1e6,Number(
t.bigint())/1e6];return this.clock.sample(s,i,o,performance.now())}}this.ends.hear(n,t)}carry(){this.open=this.begun=!0,clearTimeout(this.leaving),this.timers[2]=
this.search.found(this.link),this.beat(),this.tick(5),this.flush(),this.ends.connected(!0)}async dial(e,t,n){let s,i=o=>{s&&s===this.link&&!this.over&&o()};return s=
await dt(e,t,{stream:o=>i(()=>this.hear(()=>this.stream(o))),datagram:o=>i(()=>this.hear(()=>{for(let h=0,a;this.open&&h<o.length&&(a=z(o,h))>0;h=a)this.take(o.
subarray(h,a))})),closed:(o,h)=>i(()=>this.lost(o,h))},n),s}use(e){this.link?.sendDatagram&&!this.answered&&this.search.mute(),this.hangUp(!0),this.link=e,this.
answered=!1,this.carrier=e.carrier;let{id:t,token:n}=this.pass;if(n){let s=new y().array(this.anew?6:4).int(7).id(t).bytes(j(n)).int(this.received);e.send((this.
anew?s.bool(!0).bytes(j(this.anew)):s).take())}else this.sent=this.received=0,this.ends.hello();this.expect()}lost(e,t){this.drop(!!e),this.link=void 0,this.trial&&
!e?this.trial(!1):e||!(this.pass.token||this.again)?this.ends.ended(new u(t,0,e)):this.search.run()}hangUp(e=!1){let{link:t}=this;this.link=void 0,t?.close(),this.
drop(e)}drop(e=!1){this.timers.forEach(clearTimeout),clearTimeout(this.doubting),this.doubting=void 0,this.doubtful=!1,this.owed=0,this.rest=new Uint8Array;let{
open:t}=this;this.open=!1,!this.over&&(t&&this.leave(),!e&&this.begun&&this.ends.connected(!1))}leave(){this.leaving=setTimeout(()=>this.ends.ended(new u("",0)),
this.resumesWithin)}expect(){let e=this.search.heirs.length?zt:Dt;this.doubting??=setTimeout(()=>{this.probed=!0,this.open&&this.ping(),this.doubting=setTimeout(
()=>{this.doubtful=!0,this.begun&&this.ends.connected(!1),this.search.run()},e)},e)}get needs(){return!this.over&&(!this.link||this.doubtful)&&!!(this.pass.token||
this.again)}};var se=class{constructor(e){this.take=e}take;snapshot;listeners=new Set;due=!1;subscribe=e=>{let t={listener:e};return this.listeners.add(t),()=>{this.listeners.
delete(t)}};getSnapshot=()=>this.snapshot??=Object.freeze(this.take());changed(){this.snapshot=void 0,!this.due&&(this.due=!0,queueMicrotask(()=>{this.due=!1;for(let e of Array.
from(this.listeners))this.listeners.has(e)&&A(e.listener)}))}};var De=2**31,Oe=class{constructor(e,t){this.classes=e;this.listeners=t}classes;listeners;objects=new Map;aliases=new Map;entries=new WeakMap;members=new Map;changes=[];adopt(){
let{schema:e,server:t}=this.classes;for(let n of this.objects.values())this.defaults(n);for(let[n,s]of Object.entries(e.uberdogs)){let i=Number(n.slice(1)),o=this.
aliases.get(De+i);o?.o.type!==s&&(o&&(o.unbound=!0),this.aliases.set(De+i,this.entry(n,this.classes.named(s),-i)))}return[...this.aliases.values()].filter(n=>n.
ref<0&&!(n.unbound=t.uberdogs[n.o.id]!==n.o.type)).map(n=>n.o)}all(e){return Array.from(this.ofClass(e).entries,t=>t.o)}watch(e){if(typeof e=="string")return this.
ofClass(e).store;let t=this.entries.get(e);if(!t)throw new TypeError("Only an object of this world, or the name of a class, can be watched.");return t.store??=new se(
()=>this.copy(t.o))}copy(e){let t=Object.assign(Object.create(Object.getPrototypeOf(e)),e);return this.entries.set(t,this.entries.get(e)),t}ofClass(e){return this.
members.has(e)||this.members.set(e,{entries:new Set,store:new se(()=>this.all(e))}),this.members.get(e)}index(e,t){for(let n of e.kind.is){let{entries:s,store:i}=this.
ofClass(n);s[t](e),i.changed()}}changed(){return new Promise(e=>this.changes.push(e))}clear(){for(let e of Array.from(this.objects.values()))this.leave(e,!1);this.
wake()}of(e){let t=this.entries.get(e);if(!t?.o.here)throw new Error(`The ${e.type} ${e.id} has left. After a new session, world.own and the enter handlers give\
 new objects.`);return t}hear(e,t){let n=()=>this.aliases.get(t.int());switch(e){case 143:case 173:return this.enter(t,e===173);case 19:{let s=t.int(),i=t.id(),
o=this.classes.kinds[t.int()];o&&(this.name(this.objects.get(i)??this.entry(i,o,s),s).told=!0);return}case 25:{let s=new Map(this.aliases);for(let i of s.keys())
i<De&&this.aliases.delete(i);for(let i=t.array();i>0;i-=2){let o=s.get(t.int()),h=t.int();o&&this.aliases.set(o.ref=h,o)}return}case 132:case 161:case 20:{let s=n();
return s?this.keep(s,e!==132,e!==161,e!==20,e!==20&&t.int()===3):void 0}case 28:{let s=new Map;for(let o=t.array();o>0;o--)s.set((t.array(),t.id()),[t.int(),t.bool(),
t.bool(),t.bool()]);let i=Array.from(this.objects.values());for(let o of i)this.aliases.delete(o.ref);for(let o of i)(o.ref=s.get(o.o.id)?.[0]??0)&&this.aliases.
set(o.ref,o);for(let o of i){let[,h,a,c]=s.get(o.o.id)??[];this.keep(o,h,a,c)}return}case 140:{let s=n();return s&&this.moved(s,U(t))}case 120:{let s=n();return s&&
N(s,t.int(),t,(i,o)=>i.latest||this.heard(s,i,o,!0),!0)}case 112:{let s=n();return s&&I(s,t,(i,o)=>i.latest||this.heard(s,i,o,!0),!0)}case 118:{let s=n();return s?
(s.serial=t.int(),this.replace(s,t,!1)):void 0}case 110:{let s=n(),i=t.int();return s&&N(s,t.int(),t,(o,h)=>J(s,o,i)&&this.heard(s,o,h,!0))}case 119:{let s=t.int(),
i=new b(t.bytes());for(let o=0,h=0;i.at<i.b.length;){let a=this.aliases.get(o=o+i.int()>>>0);h=h+i.int()&65535,a?N(a,s,i,(c,l)=>J(a,c,h)&&this.heard(a,c,l,!0)):
i.value()}}}}keep(e,t=!1,n=!1,s=!1,i=!1){let o=e.owned&&!n;if(e.seen&&=t,e.told&&=s,e.o.owned=!!(e.owned&&=n),!e.seen&&!e.owned&&!e.told)return this.leave(e,i);
o&&this.disown(e),e.store?.changed()}entry(e,t,n){let s=Object.assign(Object.create(t.make),{id:e,type:t.name,parent:"",zone:0,owned:!1,here:!0}),i={o:s,kind:t,
ref:n,life:0n,serial:0,heard:new Map,pending:new Map,sent:[],streaming:0};return this.entries.set(s,i),this.defaults(i),i}defaults(e){for(let t of e.kind.fields)
!t.kind&&e.o[t.name]===void 0&&this.show(e,t,!t.hidden||t.hidden==="others"&&e.owned?C(t):void 0,!1)}disown(e){for(let t of e.kind.fields)!t.hidden&&(e.kind.served.
get(t.n)?.hidden!=="others"||M(e,t,"party"))||(e.pending.delete(t),e.o[t.name]=t.hidden?void 0:C(t))}name(e,t){return this.aliases.get(e.ref)===e&&this.aliases.
delete(e.ref),e.ref=t,this.aliases.set(t,e),this.objects.set(e.o.id,e),e}enter(e,t){let n=e.int(),s=e.id(),i=this.classes.kinds[e.int()];if(!i)return;let o=U(e),
h=e.int(),a=t||e.bool();e.array();let c=e.bigint();e.int(),e.int();let l=this.objects.get(s);l?.entered&&l.life!==c&&(this.leave(l,!0),l=void 0),l=this.name(l??
this.entry(s,i,n),n),l.life=c,l.serial=h,l.heard.clear(),t||(l.seen=!0),l.owned||=a,l.o.owned=l.owned,l.store?.changed(),this.moved(l,o),this.replace(l,e,t),a&&
this.defaults(l),l.entered||(l.entered=!0,this.index(l,"add"),this.listeners.tell(l,"enter")),a&&this.wake()}replace(e,t,n){let s=new Set(e.entered?e.kind.fields:
[]);I(e,t,(i,o)=>{s.delete(i),this.heard(e,i,o,!1)},!0);for(let i of s)!i.kind&&(M(e,i,"broadcast")||M(e,i,"clrecv")||n&&M(e,i,"ownrecv"))&&this.heard(e,i,C(i),
!1)}wake(){this.changes.splice(0).forEach(e=>e())}leave(e,t){e.o.here&&(this.aliases.delete(e.ref),this.objects.delete(e.o.id),e.o.here=!1,e.store?.changed(),e.
entered&&(e.entered=!1,this.index(e,"delete"),this.listeners.tell(e,"leave",t)))}moved(e,t){let n=e.pending.get(null);n?n.truth=t:(e.o.parent!==t.parent||e.o.zone!==
t.zone)&&(Object.assign(e.o,t),e.store?.changed(),e.entered&&this.listeners.tell(e,"move"))}heard(e,t,n,s){let i=e.pending.get(t);t.kind?this.listeners.tell(e,t.
name,n):i?Object.assign(i,{truth:n,heard:!0}):this.show(e,t,n,s)}show(e,t,n,s){let i=e.o[t.name];e.o[t.name]=n,e.store&&!k(i,n)&&e.store.changed();let o=`${t.name}\
Entry`;e.entered&&ae(t)&&!e.kind.named.has(o)&&this.listeners.find(e,o)&&Ke(t.type,i??C(t),n??C(t),(...h)=>this.listeners.tell(e,o,...h)),e.entered&&(s||!k(i,n))&&
this.listeners.tell(e,t.name,n,i)}};var Pe=class{constructor(e,t,n,s,i){this.line=e;this.requests=t;this.view=n;this.grids=s;this.latest=i}line;requests;view;grids;latest;put(e,t,n){let s=this.view.
of(e),i=Object.entries(Re(t,"The argument with the values")).map(([a,c])=>G(s,a,c)).sort((a,c)=>a.f.n-c.f.n),o=i.find(a=>a.f.position);if(n=n?{parent:he(n.parent),
zone:ce(n.zone)}:this.grids.step(s,o?.v,o&&s.o[o.f.name]),n?.parent===e.id&&P("The parent",e.id,"be another object than the one that moves"),n&&!s.owned)throw new u(
`This client may not move a ${e.type} that it does not own.`,11);if(F(i.map(a=>`${e.type}.${a.f.name}`).join(" with "),i.reduce((a,c)=>a+3+c.b.length,n?21:-3)),
!n&&i.every(a=>a.f.latest))return this.latest.set(s,i),Promise.resolve();for(let a of s.sent)!a.streamed&&!a.past&&this.latest.stream(s,a);for(let a of i)a.f.kind||
X(s,a.f,a.v);n&&X(s,null,n),s.streaming++;let h=new Promise((a,c)=>{let l=this.requests.ask((f,m)=>{s.streaming--;let g=i.filter(x=>!(s.pending.get(x.f)?.heard&&
M(s,x.f,"review"))),p=new Map(f?[]:[...g.map(x=>[x.f,x.v]),[null,n]]);if(f&&m){let x=U(m);x.parent&&p.set(null,x),I(s,m,($,yt)=>p.set($,yt))}let w=m?.int()??0;for(let x of[
...i.filter($=>!$.f.kind).map($=>$.f),...n?[null]:[]])Y(this.view,s,x,p,w);f?c(f):a()}),d=n?this.line.frame(10,4).int(l).int(s.ref).array(2).id(n.parent).int(n.
zone):this.line.frame(121,3).int(l).int(s.ref);d.map(i.length);for(let f of i)d.int(f.f.n).raw(f.b)});return h.catch(a=>this.requests.over||console.warn(`otpd: \
Setting ${Object.keys(t).join(", ")} of ${s.kind.name} failed:`,a.message)),h}};var ne=class{constructor(e,t,n,s){this.options=n;this.line=new $e(e,n.carrier,!!n.login,{hello:()=>this.hello(!1),hear:(f,m)=>this.hear(f,m),connected:f=>this.life.
connected(f),ended:f=>this.life.ended(f),fail:f=>this.life.close(f)}),this.classes=new pe(t,s,(f,m,g,p)=>this.invoke(f,m,g,p)),this.view=new Oe(this.classes,this.
listeners),this.interests=new be(this.line,this.requests,this.view,this.gate),this.latest=new ve(this.line,this.view),this.writes=new Pe(this.line,this.requests,
this.view,this.grids,this.latest),this.calls=new fe(this.line,this.requests,this.view,this.listeners);let{line:i,gate:o,requests:h,classes:a,view:c,grids:l,interests:d}=this;
this.life=new je(e,n,{line:i,gate:o,requests:h,classes:a,view:c,grids:l,interests:d},(f,m)=>this.login(f,m)),this.closed=this.life.closed,this.adopt(t)}options;closed;line;life;classes;view;interests;latest;writes;calls;requests=new de;listeners=new ye;grids=new ge;gate=new me;uberdogs=[];outdated;start(){
return this.life.start()}get successor(){return this.line.search.successor}get[Symbol.toStringTag](){return"World"}get account(){return this.life.account}get carrier(){
return this.line.carrier}get roundTrip(){return this.clock.roundTrip}get clock(){return this.line.clock}now(){return this.clock.time(performance.now())}on(e,t){
let n=this.classes.named(e)?.named;for(let o in t)n&&(n.has(o)||n.has(o.replace(/Entry$/,""))||/^(enter|leave|move)$/.test(o))||console.warn(`otpd: ${e} has no \
field ${o}.`);let s=this.listeners.add(e,t),i=t.enter;for(let o of this.view.all(e))o.here&&A(()=>i?.call(t,o));return s}all(e){return this.view.all(e)}watch(e){
return this.view.watch(e)}find(e){return this.view.objects.get(e)?.o}async own(e,{signal:t}={}){for(;;){t?.throwIfAborted();let n=this.view.all(e).find(s=>s.owned);
if(n)return n;if(this.requests.over)throw this.requests.over;await S(t,this.view.changed())}}async open(e,...t){return this.interests.open(this,e,t)}async follow(e,t=0){
return this.interests.follow(this,e,t)}set(e,t){return this.put(this,e,t)}move(e,t,n,s={}){return this.writes.put(e,s,{parent:t,zone:n})}allow(e,...t){return this.
view.of(e).granted=t,e}fieldsOf(e){return this.view.of(e).kind.fields}round(e,t,n){return q(t.type,t.longer?T(t.type,n,void 0):n,`${e.type}.${t.name}`)}close(){
this.life.close()}login(e,t){let n=new Map(this.uberdogs.map(i=>[i,t?i:this.view.copy(i)])),s=t?this:new Proxy(this,{get(i,o,h){let a=Reflect.get(i,o,h);return n.
get(a)??a}});return e.keys=new Set([s,...n.values()]),this.options.login?.(s)}invoke(e,t,n,s){if(t.kind!=="call")return this.put(e,e,{[t.name]:n});let i=this.view.
of(e);!s&&t.type.is==="struct"&&!Object.keys(t.type.of).length&&([n,s]=[void 0,n]);let o=s?.signal;return i.ref>=0?this.calls.call(i,t.name,n,s):(async()=>{let{
v:a}=G(i,t.name,n,!0);return this.gate.pass(e,this.inThisSchema(()=>this.calls.call(i,t.name,a,s)),{call:`${e.type}.${t.name}`,signal:o,timeout:ue})})()}put(e,t,n){
if(this.view.of(t).ref>=0)return this.writes.put(t,n);let s=this.gate.pass(e,this.inThisSchema(()=>this.writes.put(t,n)),{timeout:ue});return s.catch(()=>{}),s}inThisSchema(e){
let{outdated:t}=this;return()=>t===this.outdated?e():Promise.reject(this.outdated)}hello(e){let{schema:t,server:n}=this.classes;!e&&n!==t&&t.anonymous&&this.adopt(
t);let s=e||t.anonymous?j(t.hash):new Uint8Array(32),i=new y().array(7).int(1).string(this.options.version??"").bytes(s);this.line.greet(i.string(this.options.meta??
"").bool(e).bool(!1).int(3578|(this.options.draining?4:0)))}adopt(e){let t=this.classes.adopt(e);this.uberdogs=this.view.adopt();for(let n of[...this.uberdogs].
reverse())this[n.type]=n;return t?(this.outdated=new u(`The request was not sent, because the server's schema has changed: ${t}`,20),this.life.ended(new u(`The \
server's schema is incompatible with the client's: ${t}`,0,this.classes.follows?126:125)),!1):!0}hear(e,t){let n=()=>this.view.aliases.get(t.int());switch(e){case 2:
return void this.life.welcomed();case 15:{let s=new TextDecoder().decode(t.bytes());if(s[0]!=="{")this.classes.number([...s.matchAll(/^dclass (\w+)/gm)].map(i=>i[1]));else if(!this.
adopt(JSON.parse(s)))return;return this.line.open?void 0:this.hello(!0)}case 14:return this.life.state(t.int(),t.id());case 23:{let s=t.int()/1e6,i=t.string();return this.
line.search.drains(s?i:""),A(()=>this.options.draining?.(s?new Date(s):void 0,i))}case 113:{let s=t.int();return t.value(),this.requests.answer(s,null,t)}case 114:{
let s=n();return s&&this.latest.done(s,t.int(),t.int())}case 13:{let s=t.int(),i=n(),o=t.int(),h=t.int(),a=new u(t.string(),h);return s?this.requests.answer(s,a,
t):i&&this.latest.refused(i,o,a,t)}case 12:case 204:{let s=t.int();e===204&&t.int();let i=t.int(),o=t.string();return this.requests.answer(s,i?new u(o,i):null,t)}case 16:{
let s=t.int();return t.id(),t.value(),t.bool()?void this.interests.closed(s):void 0}case 28:return this.requests.failOver(()=>{this.view.hear(e,t),this.latest.failOver()});case 22:
return this.requests.caughtUp();case 17:return void this.calls.called(t);case 21:return this.grids.hear(t);case 25:this.line.frame(26,0)}this.view.hear(e,t)}};var Bt=3e3;async function Ht(r,e,t={}){if(e&&!e.classes)throw new TypeError("The second argument of connect must be a schema or null. The options are the third.");
let n=rt(r);!t.carrier&&n.every(h=>/^wss?:\/\//i.test(h))&&(t={...t,carrier:"websocket"});let s=n.map(We),{signal:i}=t,o;for(let h=50;;h*=2){let a=[...o?.successor?
[o.successor]:[],...ke(s)];try{let c=e??await S(i,gt(a));return i?.throwIfAborted(),o=new ne(a,c,t,!e),await o.start(),i?.throwIfAborted(),o}catch(c){if(i?.throwIfAborted(),
!(c instanceof u&&Se.includes(c.reason))||h>Bt)throw c}await S(i,E(h))}}async function gt([r,...e]){try{return await _(r,"schema.json")}catch(t){if(e.length)return gt(
e);throw t.status===503?new u(`The server at ${r} has no schema yet.`,0,126):t}}export{te as Clock,b as Reader,u as ServerError,ne as Session,Ne as Smoother,y as Writer,Ht as connect,Fe as difference,v as read,O as write};
