var ze=[17,18,24],u=class extends Error{constructor(t,s,n=0){super(t||(ze.includes(s)?`No answer came, so the outcome is unknown (code ${s}).`:s?`The server ref\
used the request with code ${s}.`:n?`The server ended the session with reason ${n}.`:"The connection to the server is lost."));this.code=s;this.reason=n}code;reason;name="\
ServerError";get unknown(){return ze.includes(this.code)}};function ie(r){return r instanceof u&&[15,16,17,18,19,21,23,24,28,29,30,33].includes(r.code)}var N=r=>Array.from(r,e=>e.toString(16).padStart(2,"0")).join(""),T=r=>Uint8Array.from(r.match(/../g)??[],e=>parseInt(e,16)),P=new TextEncoder,yt=new TextDecoder(
"utf-8",{fatal:!0,ignoreBOM:!0}),b=class{constructor(e){this.b=e;this.view=new DataView(e.buffer,e.byteOffset,e.byteLength)}b;at=0;view;fail(e){throw new TypeError(
`byte ${this.at-1}: no ${e}`)}uint(e){let t=this.at;return this.at+=e,e===1?this.view.getUint8(t):e===2?this.view.getUint16(t):this.view.getUint32(t)}int(){let e=this.
uint(1);if(e<128)return e;if(e>=224)return e-256;if(e>=204&&e<=206)return this.uint(1<<e-204);if(e>=208&&e<=210){let t=32-(8<<e-208);return this.uint(1<<e-208)<<
t>>t}return this.at--,Number(this.bigint())}bigint(){let e=this.b[this.at];return e!==207&&e!==211?BigInt(this.int64()):(this.at+=9,e===207?this.view.getBigUint64(
this.at-8):this.view.getBigInt64(this.at-8))}int64(){let e=this.b[this.at];return(e>=128&&e<204||e===207||e>=211&&e<224)&&this.fail("int"),this.int()}float(){let e=this.
uint(1);return this.at+=e===202?4:8,e===202?this.view.getFloat32(this.at-4):e===203?this.view.getFloat64(this.at-8):this.fail("float")}bool(){let e=this.uint(1);
return e===195||e!==194&&this.fail("bool")}take(e){if(this.at+=e,this.at>this.b.length)throw new RangeError("cut short");return this.b.subarray(this.at-e,this.at)}string(){
let e=this.uint(1);return yt.decode(this.take(e>=160&&e<192?e&31:e>=217&&e<=219?this.uint(1<<e-217):this.fail("string")))}bytes(){let e=this.uint(1);return e===
192?new Uint8Array:this.take(e>=196&&e<=198?this.uint(1<<e-196):this.fail("bytes"))}array(){let e=this.uint(1);return e>>4===9?e&15:e===220||e===221?this.uint(2<<
e-220):this.fail("array")}map(){let e=this.uint(1);return e>>4===8?e&15:e===222||e===223?this.uint(2<<e-222):this.fail("map")}nil(){return this.b[this.at]!==192?
!1:(this.at++,!0)}id(){let e=N(this.bytes());return/^0{16}/.test(e)?BigInt("0x"+e)?"#"+BigInt("0x"+e):"":e.replace(/^(.{8})(.{4})(.{4})(.{4})/,"$1-$2-$3-$4-")}value(){
let e=D(this.b,this.at);if(e<0)throw new RangeError("cut short");return this.take(e-this.at)}};function D(r,e){let t=s=>{let n=0;for(;s>0;s--)n=n*256+(r[e++]??NaN);
return n};for(let s=1;s>0;s--){let n=r[e++];if(n===void 0)return-1;if(!(n<128||n>=224||n>=192&&n<=195)){if(n<144)s+=2*(n&15);else if(n<160)s+=n&15;else if(n<192)
e+=n&31;else if(n<=198)e=t(1<<n-196)+e;else if(n===202||n===203)e+=n===202?4:8;else if(n>=204&&n<=211)e+=1<<(n&3);else if(n>=217&&n<=219)e=t(1<<n-217)+e;else if(n>=
220)s+=t(n&1?4:2)*(n>=222?2:1);else throw new TypeError(`byte ${n} begins no value`);if(!(e<=r.length))return-1}}return e}var g=class{b=new Uint8Array(256);view=new DataView(
this.b.buffer);n=0;get length(){return this.n}take(){let e=this.b.slice(0,this.n);return this.n=0,e}room(e){if(this.n+e>this.b.length){let t=new Uint8Array(2*(this.
n+e));t.set(this.b),this.b=t,this.view=new DataView(t.buffer)}return this.n+=e,this.n-e}raw(e){let t=this.room(e.length);return this.b.set(e,t),this}head(e,t,s){
let n=this.room(1+t);return this.b[n]=e,t===1?this.view.setUint8(n+1,s):t===2?this.view.setUint16(n+1,s):t===4&&this.view.setUint32(n+1,s),this}int(e){if(typeof e==
"number"&&!Number.isSafeInteger(e))throw new RangeError(`${e} is no whole number`);let t=Number(e);if(t>=0){if(t<128)return this.head(t,0,0);if(t<256)return this.
head(204,1,t);if(t<65536)return this.head(205,2,t);if(t<4294967296)return this.head(206,4,t)}else{if(t>=-32)return this.head(t&255,0,0);if(t>=-128)return this.head(
208,1,t);if(t>=-32768)return this.head(209,2,t);if(t>=-2147483648)return this.head(210,4,t)}let s=this.room(9);return this.b[s]=t<0?211:207,this.view.setBigInt64(
s+1,BigInt(e)),this}float(e,t){let s=this.room(1+t);return this.b[s]=t===4?202:203,t===4?this.view.setFloat32(s+1,e):this.view.setFloat64(s+1,e),this}bool(e){return this.
head(e?195:194,0,0)}nil(){return this.head(192,0,0)}string(e){let t=P.encode(e),s=t.length;return(s<32?this.head(160|s,0,0):s<256?this.head(217,1,s):s<65536?this.
head(218,2,s):this.head(219,4,s)).raw(t)}bytes(e){let t=e.length;return(t<256?this.head(196,1,t):t<65536?this.head(197,2,t):this.head(198,4,t)).raw(e)}array(e){
return e<16?this.head(144|e,0,0):e<65536?this.head(220,2,e):this.head(221,4,e)}map(e){return e<16?this.head(128|e,0,0):e<65536?this.head(222,2,e):this.head(223,
4,e)}id(e){if(!e)return this.nil();let t=(e[0]==="#"?BigInt(e.slice(1)).toString(16):e.replaceAll("-","")).padStart(32,"0");if(!/^[0-9a-f]{32}$/i.test(t))throw new TypeError(
`${e} is no id`);return this.bytes(Uint8Array.from(t.match(/../g),s=>parseInt(s,16)))}},re=r=>parseInt(r.replace(/\D+/,""))/8;function v(r,e){switch(e.is){case"\
bool":return r.bool();case"int":return r.int();case"bigint":return r.bigint();case"float32":case"float64":return r.float();case"string":return r.string();case"b\
ytes":return r.bytes().slice();case"time":return new Date(Number(r.bigint()/1000000n));case"duration":return Number(r.bigint())/1e6;case"id":return r.id();case"\
packed":return r.int()/e.scale;case"list":return Array.from({length:r.array()},()=>v(r,e.of));case"map":return Object.fromEntries(Array.from({length:r.map()},()=>[
r.string(),v(r,e.of)]));case"struct":{let t=Object.entries(e.of);if(!e.row){if(r.array()!==t.length)throw new TypeError("another struct");return Object.fromEntries(
t.map(([i,o])=>[i,v(r,o)]))}let s=r.bytes(),n=0;return Object.fromEntries(t.map(([i,o])=>{let a=re(o.as),h=0;for(let c=a;c-- >0;)h=h*256+s[n+c];return n+=a,o.as[0]!==
"u"&&h>=2**(8*a-1)&&(h-=2**(8*a)),[i,h/o.scale]}))}}}function oe(r,e){let t=r.findIndex((s,n)=>s!==e[n]);return t<0?r.length-e.length:r[t]-(e[t]??-1)}var ae=r=>!r.kind&&(r.type.is==="map"||r.type.is==="list");function Ve(r,e,t){let s=t.b[t.at],n=s>=196&&s<=198,i=n?bt(e.type,r.bases.get(e.n),t.bytes()):t.value().
slice();return!n&&i.length<64?r.bases?.delete(e.n):(r.bases??=new Map).set(e.n,i),i}function bt(r,e,t){let s=new b(e),n=new b(t),i=new g;if(n.int(),r.is==="map"){
let o=new Map,a=!0;for(let c of[s,n])for(let l=c.map();l>0;l--){let d=c.string();a&&=c===s||o.has(d),c.nil()?o.delete(d):o.set(d,c.value())}i.map(o.size);let h=[
...o.keys()];a||h.sort((c,l)=>oe(P.encode(c),P.encode(l)));for(let c of h)i.string(c).raw(o.get(c))}else{let o=[],a=s.array();for(let h=n.array();h>0;h--){n.array();
for(let c=n.int();o.length<c;a--)o.push(s.value());for(let c=n.int();c>0;c--,a--)s.value();for(let c=n.array();c>0;c--)o.push(n.value())}i.array(o.length+a);for(let h of o)
i.raw(h);i.raw(e.subarray(s.at))}return i.take()}function Ke(r,e,t,s){if(r.is==="map"){let n=(i,o)=>Object.hasOwn(i,o)?i[o]:void 0;for(let i of Object.keys({...e,
...t}).sort())x(n(e,i),n(t,i))||s(i,n(t,i),n(e,i));return}for(let[n,i,o,a]of Pe(e,t,r.kind==="array",x))for(let h=0;h<o||h<a;h++){let[c,l]=[h<o?e[n+h]:void 0,h<
a?t[i+h]:void 0];x(c,l)||s(i+Math.min(h,a),l,c)}}function*Pe(r,e,t,s){let[n,i,o,a]=[0,0,r.length,e.length],h=(d,f)=>n+d<o&&i+f<a&&s(r[n+d],e[i+f]),c=()=>{for(;h(
0,0);i++)n++},l=()=>{for(let d=1;d<Math.max(o-n,a-i);d++){if(h(d,d))return[d,d];if(!t&&h(d,0))return[d,0];if(!t&&h(0,d))return[0,d]}return[o-n,a-i]};for(c();n<o&&
i<a&&s(r[o-1],e[a-1]);a--)o--;for(;n<o||i<a;c()){let[d,f]=l();yield[n,i,d,f],n+=d,i+=f}}var Be=new WeakMap;function He({program:r,pattern:e},t){if(!r)return new RegExp(`^(?:${e})$`,"u").test(t);let s=Be.get(r)??r.tests.map(i=>new RegExp(i,"uy"));Be.
set(r,s);let n=new Set([0]);for(let i=0;n.size;i+=t.codePointAt(i)>65535?2:1){let o=new Set;for(let a of n){if(a<0)continue;let[h,...c]=r.steps[a],l=s[h];if(l.lastIndex=
i,l.test(t))for(let d of c)(l.lastIndex>i?o:n).add(d)}if(i===t.length)return n.has(-1);n=o}return!1}var Je=65516,K=r=>Object.prototype.toString.call(r).slice(8,-1),Ze=r=>K(r).endsWith("Array");function $(r,e,t){let s=typeof e=="string"?JSON.stringify(e.length>
40?e.slice(0,40)+"...":e):K(e)==="Date"?e.toJSON()??e:Object(e)===e?`this ${K(e)}`:String(e);throw new RangeError(`${r} cannot be ${s}: it must ${t}.`)}var Re=(r,e)=>K(
r)==="Object"?r:$(e,r,"be a plain object");function F(r,e){if(e>Je)throw new RangeError(`${r} cannot be sent: it takes ${e} bytes, and the limit is ${Je}.`)}var L=r=>r.
lo?[BigInt(r.lo),BigInt(r.hi)]:r.is==="bigint"||r.is==="duration"?[r.min??-(2n**63n),r.max??2n**64n-1n]:[r.min,r.max],C=r=>r.ints?.map(BigInt)??r.one,z=(r,e,t)=>(e===
void 0||r>=e)&&(t===void 0||r<=t),V=(r,e)=>r===void 0?e===void 0?"":` up to ${e}`:e===void 0?` from ${r} up`:` from ${r} to ${e}`;function Xe(r,e,t){let{mod:s}=r,
n=r.scale,i=r.as[0]==="u",o=2**(8*re(r.as)-(i?0:1)),a=d=>Math.sign(d)*Math.round(Math.abs(d*n)),h=a(r.min??(i||s?0:-o/n)),c=r.max===void 0?(s?a(s):o)-1:a(r.max),
l=typeof e!="number"?NaN:s?a(e%s+(e%s<0?s:0))%a(s):a(e);return z(l,h,c)?l:$(t,e,`be a number${V(h/n,c/n)}`)}function E(r,e,t,s="The value"){let n=c=>$(s,t,c),[i,
o]=L(e),a=(c,l)=>z(c,i,o)?c:n(`have a length${V(i,o)}${l}, not ${c}`),h=C(e);switch(h&&!h.some(c=>c==t)&&n(`be one of ${h.join(", ")}`),e.is){case"bool":typeof t!=
"boolean"&&n("be true or false"),r.bool(t);break;case"int":case"bigint":(typeof t=="bigint"||Number.isInteger(t))&&z(t,i,o)||n(`be a whole number${V(i,o)}`),typeof t==
"number"&&!Number.isSafeInteger(t)&&n("be a bigint, because a number this large is not exact"),r.int(t);break;case"float32":case"float64":{let c=e.is==="float32"?
Math.fround:Number;(typeof t!="number"||!z(c(t),e.min&&c(e.min),e.max&&c(e.max)))&&n(`be a number${V(i,o)}`),isFinite(t)&&!isFinite(c(t))&&n("fit into a float32"),
r.float(t,e.is==="float32"?4:8);break}case"string":typeof t!="string"&&n("be a string"),/\p{Cs}/u.test(t)&&n("be valid Unicode, without half of a surrogate pair"),
F(s,a(P.encode(t).length," bytes of UTF-8")),e.pattern&&!He(e,t)&&n(`match ${e.source??e.pattern}`),r.string(t);break;case"bytes":(!Ze(t)||![...t].every(c=>Number.
isInteger(c)&&c>=0&&c<256))&&n("be a Uint8Array"),a(t.length," bytes"),r.bytes(t);break;case"time":(K(t)!=="Date"||!(Math.abs(+t)<=9223372036854))&&n("be a Date\
 from 1677-09-22 to 2262-04-11"),r.int(BigInt(+t)*1000000n);break;case"duration":{let c=Number.isFinite(t)?BigInt(Math.trunc(t))*1000000n+BigInt(Math.round(t%1*
1e6)):NaN;z(c,i,o)||n(`be a number of milliseconds${V(Number(i)/1e6,Number(o)/1e6)}`),r.int(c);break}case"id":(typeof t!="string"||!(/^#\d+$/.test(t)?BigInt(t.slice(
1))<2n**64n:/^(([\da-f]-?){32})?$/i.test(t)))&&n("be an id: a UUID, or # and a number"),r.id(t||"#0");break;case"packed":r.int(Xe(e,t,s));break;case"list":Ze(t)||
n("be an array"),r.array(a(t.length,""));for(let c=0;c<t.length;c++)E(r,e.of,t[c],`${s}[${c}]`);break;case"map":{let c=Object.keys(Re(t,s)).map(l=>[l,P.encode(l)]).
sort(([,l],[,d])=>oe(l,d));r.map(a(c.length," entries"));for(let[l]of c)E(r,e.key??{is:"string"},l,`A key of ${s}`),E(r,e.of,t[l],`${s}[${JSON.stringify(l)}]`);
break}case"struct":{let c=Object.entries(e.of);c.length&&Object(t)!==t&&n(`be an object with ${Object.keys(e.of).join(", ")}`);let l=[];e.row||r.array(c.length);
for(let[d,f]of c)if(!e.row)E(r,f,t[d],`${s}.${d}`);else for(let y=0,w=Xe(f,t[d],`${s}.${d}`);y<re(f.as);y++,w>>=8)l.push(w);e.row&&r.bytes(Uint8Array.from(l))}}}
function B(r,e,t){let s=new g;return E(s,r,e,t),F(t,s.length),s.take()}var W=(r,e,t)=>v(new b(B(r,e,t)),r),he=r=>W({is:"id"},r,"The parent")||$("The parent",r,"\
be the id of an object"),ce=r=>W({is:"int",min:0,max:2**32-1},r,"A zone");var Ue=r=>Object.entries(r.of);function Ye(r,e){let t=r.classes.map(s=>{let n=e.classes.find(i=>i.name===s.name);return{...s,fields:s.fields.map(i=>wt(i,n?.fields.
find(o=>o.n===i.n)))}});return{...r,classes:t}}function wt(r,e){let[t,s]=[le(r.type,e?.type),le(r.reply,e?.reply)];return x(t,r.type)&&x(s,r.reply)?r:{...r,type:t,
reply:s,zero:e.zero,longer:!0}}function le(r,e){if(!r?.of||r.is!==e?.is)return r;if(r.is!=="struct"){let n=le(r.of,e.of);return r.kind==="array"&&e.kind==="arra\
y"&&e.max>(r.max??0)?{...e,of:n}:{...r,of:n}}let[t,s]=[Ue(r),Ue(e)];return t.some(([n],i)=>n!==s[i]?.[0])?r:{...s.length>t.length?e:r,of:Object.fromEntries(s.map(
([n,i],o)=>[n,le(t[o]?.[1],i)??i]))}}var Me=(r,e)=>x(r,e)||!!e&&!!r&&typeof r=="object"&&!(r instanceof Date)&&Object.keys(r).every(t=>Me(r[t],e[t]));function k(r,e,t){
if(e===void 0)return t??_e(r);if(!r.of||Object(e)!==e)return e;let s=r.of;if(r.is==="struct")return Object.fromEntries(Ue(r).map(([h,c])=>[h,k(c,e[h],t?.[h])]));
if(r.is==="map")return Object.fromEntries(Object.entries(e).map(([h,c])=>[h,k(s,c,t&&Object.hasOwn(t,h)?t[h]:void 0)]));let n=Array.from(e),i=r.kind==="array",o=t??
[],a=vt(i?o.slice(0,n.length):o,n,i);return Array.from({length:i?Math.max(r.max,n.length):n.length},(h,c)=>k(s,n[c],o[a[c]??c]))}function vt(r,e,t){let s=[],n=new Set,
i=new Map,o=0,a=h=>{for(;s.length<h;)s.push(s.length+o)};for(let[h,c,l,d]of Pe(r,e,t,(f,y)=>Me(y,f))){a(c+d);for(let f=0;f<l;f++)n.add(h+f);for(let f=0;f<d;f++)
i.set(c+f,f<l?h+f:-1);o=h+l-c-d}a(e.length);for(let h of i.keys())n.delete(s[h]=[...n].find(c=>Me(e[h],r[c]))??-1);for(let[h,c]of i)s[h]<0&&n.has(c)&&(s[h]=c);return s}
function _e(r){let[e=0,t=0]=L(r),s=Number(e),n=o=>C(r)?.find(a=>a==o)??C(r)?.[0]??o,i=n(e>0?e:t<0?t:0);switch(r.is){case"bool":return!1;case"id":return"";case"s\
tring":return n("\0".repeat(s));case"bytes":return new Uint8Array(s);case"time":return new Date(0);case"duration":return Number(i)/1e6;case"list":return Array.from(
{length:s},()=>_e(r.of));case"map":case"struct":return k(r,{},void 0);default:return i}}function q(r,e,t,s=!1){let n=r.kind.named.get(e);if(!n?.type||s!==(n.kind==="call"))throw new TypeError(`${r.kind.name} has no ${s?"call":"field"} ${e}.`);let i=`${r.
kind.name}.${e}`,o=r.kind.served.get(n.n);if(!o||r.unbound)throw new u(`The server's schema has no ${i}.`,o?23:4);if(n.send!=="all"&&!(n.send&&r.owned)&&!r.granted?.
includes(e))throw new u(`This client may not set or send ${i}.`,11);let a=B(o.type,n.longer?k(o.type,t,n.kind?void 0:r.o[e]):t,i);return{f:n,v:v(new b(a),n.type),
b:a}}function R(r,e,t){return!!r.kind.served.get(e.n)?.keywords?.split(/\W+/).includes(t)}function U(r){return r.nil()?{parent:"",zone:0}:(r.array(),{parent:r.id(),
zone:r.int()})}function M(r,e,t,s=!1){for(let n=e.nil()?0:e.map();n>0;n--)G(r,e.int(),e,t,s)}function G(r,e,t,s,n=!1){let i=r.kind.number.get(e);if(n&&i&&ae(i)&&
(t=new b(Ve(r,i,t))),i?.parts){t.array();for(let o of i.parts)G(r,o,t,s)}else i?s(i,t.nil()?I(i):v(t,i.type)):t.value()}function I(r){return r.zero&&v(new b(T(r.
zero)),r.type)}function x(r,e){if(r===e||typeof r!="object"||typeof e!="object"||!r||!e)return r===e||Object.is(r,e);if(r instanceof Date)return r.getTime()===e.
getTime();let t=Object.keys(r);return t.length===Object.keys(e).length&&t.every(s=>x(r[s],e[s]))}function j(r,e){return r?new Promise((t,s)=>{let n=()=>s(r.reason);r.aborted&&n(),r.addEventListener("abort",n),e.then(t,s).finally(()=>r.removeEventListener("a\
bort",n))}):e}function S(r){return new Promise(e=>setTimeout(e,r))}var Ie=2**31,de=class{context=0;session=0;over;failedOver=!1;waiting=new Map;lost=[];get idle(){
return!this.waiting.size}ask(e,t,s=0){let n=s+(this.context=this.context%(Ie-1)+1);return this.waiting.set(n,{done:e,again:t}),this.over&&queueMicrotask(()=>this.
answer(n,this.over)),n}answer(e,t,s){let n=this.waiting.get(e);this.waiting.delete(e),n?.done(t,s)}done(e,t=0){return new Promise((s,n)=>e(this.ask(i=>i?n(i):s(),
e,t)))}lose(e){this.session++;let t=new u(`The session ended before the answer came, so the outcome is unknown: ${e.message}`,18,e.reason);for(let[s,{again:n}]of Array.
from(this.waiting))this.answer(s,n?e:t)}failOver(e){let t=Array.from(this.waiting);this.failedOver=!0,this.lost=t.flatMap(([s,{again:n}])=>n?[]:s),e();for(let[s,
{again:n}]of t)n?.(s)}caughtUp(){for(let e of this.lost.splice(0))this.answer(e,new u("The session's daemon has failed, so the outcome is unknown.",18))}};var ue=1e4,fe=class{constructor(e,t,s,n){this.line=e;this.requests=t;this.view=s;this.listeners=n}line;requests;view;listeners;async call(e,t,s,{signal:n,timeout:i}={}){
n?.throwIfAborted();let{f:o,b:a}=q(e,t,s,!0),h=e.kind.served.get(o.n).timeout;i!==void 0&&!(i>0)&&$("The timeout",i,"be above 0");let c=Math.ceil(Math.min(i??h??
ue,h??36e5));return j(n,new Promise((l,d)=>{let f=this.requests.ask((p,m)=>{clearTimeout(w),p?d(p):l(v(m,o.reply))}),y=()=>this.requests.answer(f,new u("No answ\
er came, so the outcome is unknown.",18)),w=setTimeout(()=>w=setTimeout(y,this.line.resumesWithin),c);this.line.frame(11,5).int(f).int(e.ref).int(o.n).int(c).raw(
a)}))}async called(e){let t=e.int(),s=this.view.aliases.get(e.int()),n=s?.kind.number.get(e.int());e.int();let{session:i}=this.requests,o=(a,h)=>i===this.requests.
session?this.line.frame(18,4).int(t).int(a).string(h):null;try{if(!s||!n)throw new Error("The client does not know the object.");let a=v(e,n.type),h=this.listeners.
find(s,n.name);if(!h)throw new Error(`The client has no handler for ${s.kind.name}.${n.name}.`);let c=await h[n.name](s.o,a),l=s.kind.served.get(n.n).reply,d=B(
l,n.longer?k(l,c,void 0):c,`The answer to ${s.kind.name}.${n.name}`);o(0,"")?.raw(d)}catch(a){let h=String(a?.message??a).slice(0,1e3);o(22,h)?.nil()}}};function Le(r,e){let t=!!e.anonymous,s=(n,i,o)=>`${n} ${i} on the server and ${o} in this client`;for(let n of r.classes){let i=e.classes.find(h=>h.name===n.name);
if(!i)continue;let[o,a]=[n,i].map(h=>`[${(t?h.parents:h.is.slice(0,-1))??""}]`);if(o!==a)return s(`class ${n.name} has the parents`,o,a);for(let h of n.fields){
let c=h.line&&i.fields.find(l=>l.n===h.n);if(c&&!xt(h,c,t))return s(`class ${n.name}: field ${h.n>>4&960|h.n&63} is`,h.line,c.line??c.name)}}for(let[n,i]of Object.
entries(r.uberdogs)){let o=e.uberdogs[n];if(o&&i!==o)return s(`uberdog ${n} is a`,i,`a ${o}`);if(o&&t&&r.anonymous.includes(n)!==e.anonymous.includes(n))return`\
uberdog ${n} is anonymous in only one of the schemas`}}function xt(r,e,t){return r.line===e.line?!0:["name","kind","parts","zero","send","latest","position","in\
put"].every(s=>`${r[s]}`==`${e[s]}`)&&(!t||r.keywords?.replace(" index","")===e.keywords?.replace(" index",""))&&["type","reply"].every(s=>!r[s]||Fe(r[s],e[s],t)||
Fe(e[s],r[s],t))}function Fe(r,e,t){let s=l=>`${[t?l.kind??l.is:l.is.replace("big",""),l.as,l.scale,l.mod,l.is==="struct"&&Object.keys(l.of)]}`,n=l=>l.is==="str\
uct"?Object.values(l.of):l.of?[l.of,l.key??{is:"string"}]:[];if(s(r)!==s(e)||!n(r).every((l,d)=>Fe(l,n(e)[d],t)))return!1;if(!t)return!0;let i=C(e);try{i?.forEach(
l=>E(new g,r,l))}catch{return!1}let[o=-1/0,a=1/0]=L(r),[h=-1/0,c=1/0]=L(e);return!!i||!r.one&&(!r.source||r.source===e.source)&&o<=h&&c<=a}var pe=class{constructor(e,t,s){this.schema=e;this.follows=t;this.invoke=s;this.adopt(this.server=e)}schema;follows;invoke;kinds=[];server;known=new Map;named(e){
return this.known.get(e)}adopt(e){let t=e===this.schema||this.follows?this.schema:Ye(this.schema,e),s=e===t?void 0:Le(e,t);if(this.follows)this.schema=e;else if(s)
return s;this.server=e;for(let n of(this.follows?e:t).classes)this.update(n,!s);for(let n of this.known.values())n.served=new Map(e.classes.find(i=>i.name===n.name)?.
fields.map(i=>[i.n,i]));return this.number(e.classes.map(n=>n.name)),s}number(e){this.kinds=e.map(t=>this.named(t))}update(e,t){let s=this.named(e.name)??{make:{
[Symbol.toStringTag]:"Thing"}},{invoke:n}=this,i=e.fields.map(o=>Object.assign(t&&s.number?.get(o.n)||{},o,{hidden:this.schema.strict&&o.hidden,longer:o.longer}));
for(let o of i)(o.kind==="event"||o.kind==="call")&&(s.make[o.name]=function(...a){return n(this,s.named.get(o.name)??o,...a)});this.known.set(e.name,Object.assign(
s,e,{fields:i,number:new Map(i.map(o=>[o.n,o])),named:new Map(i.map(o=>[o.name,o]))}))}};var me=class{established=!1;logins=new Set;current;closed=!1;inside=!1;runs=new Set;held=new Set;close(e){this.current&&(this.current.lost=e),this.current=void 0,
this.established=!1,this.closed=!0}open(){this.closed=!1;for(let e of this.held)e()}async login(e){let t=this.current={keys:new Set};this.runs.add(t);try{let s;
try{this.inside=!0,s=e(t)}finally{this.inside=!1}await s}finally{this.runs.delete(t),this.current===t&&(this.current=void 0)}}runOf(e){return this.inside||this.
current?.keys.has(e)?this.current:void 0}pass(e,t,{call:s,signal:n,timeout:i}={}){let o=s&&this.current&&!this.established&&(this.runOf(e)||this.logins.has(s));
if(o&&this.logins.add(s),!this.closed||o||this.runOf(e))return t();for(let h of this.runs)if(h.lost&&h.keys.has(e))return Promise.reject(h.lost);let a;return j(
n,new Promise((h,c)=>{let l=i&&setTimeout(()=>c(new u("The request was not sent, because the player is not logged in again yet.",16)),i);a=()=>{clearTimeout(l),
this.held.delete(d)};let d=()=>{a();try{h(t())}catch(f){c(f)}};this.held.add(d)})).finally(()=>a())}};var ge=class{grounds=new Map;hear(e){let t=e.id();this.grounds.delete(t),!e.nil()&&(e.array(),this.grounds.set(t,{Start:e.int(),Cols:e.int(),Rows:e.int(),Cell:e.
float(),Hysteresis:(e.int(),e.float())}))}clear(){this.grounds.clear()}step(e,t){let s=t&&this.grounds.get(e.o.parent),n=e.o.zone-(s?.Start??0);if(!s||n<0||n>=s.
Cols*s.Rows)return;let i=t.X/s.Cell+s.Cols/2,o=t.Y/s.Cell+s.Rows/2,a=s.Hysteresis/s.Cell,h=(c,l)=>c>=l-a&&c<=l+1+a;if(!(h(i,n%s.Cols)&&h(o,Math.floor(n/s.Cols)))){
if(!(i>=0&&i<s.Cols&&o>=0&&o<s.Rows))throw new RangeError(`The position of ${e.kind.name} cannot be ${t.X}, ${t.Y}: it must be within ±${s.Cols*s.Cell/2}, ±${s.
Rows*s.Cell/2}, the grid.`);return{parent:e.o.parent,zone:s.Start+Math.floor(o)*s.Cols+Math.floor(i)}}}};var ye=class{lists=new Map;add(e,t){let s={handlers:t};return this.lists.set(e,[...this.of(e),s]),()=>{s.handlers={},this.lists.set(e,this.of(e).filter(n=>n!==s))}}find(e,t){
return this.all(e).find(s=>s.handlers[t])?.handlers}tell(e,t,...s){for(let n of this.all(e))(e.o.here||t==="leave")&&O(()=>n.handlers[t]?.(e.o,...s))}all(e){return e.
kind.is.flatMap(t=>this.of(t))}of(e){return this.lists.get(e)??[]}},Qe=r=>console.error("otpd: A handler failed:",r);function O(r){try{let e=r();e instanceof Promise&&
e.catch(Qe)}catch(e){Qe(e)}}var Ce=32767,et=120,tt=500,be=class{constructor(e,t,s,n){this.line=e;this.requests=t;this.view=s;this.gate=n}line;requests;view;gate;session=0;handle=0;all=new Map;open(e,t,s){
return this.add(e,st(t,s))}follow(e,t,s){if(!this.view.of(t).owned)throw nt(t.type);return W({is:"int",min:0,max:255},s,"The number of outer parents"),this.add(
e,{id:t.id,outer:s})}reopen(){for(let[e,t]of this.all)t.wish&&t.session!==this.session&&this.again(e,t,et)}async closed(e){let{session:t}=this,s=this.all.get(e);
!s?.origin||s.orphaned||(s.orphaned=!0,await S(tt),t===this.session&&JSON.stringify(s.wish)===s.origin&&"zones"in s.wish&&await this.again(e,s,et),s.orphaned=!1)}loggedOut(){
for(let e of this.all.values())e.orphaned&&(e.wish=void 0)}ofLogin(){return[...this.all.values()].flatMap(e=>e.origin&&e.wish?[[e.origin,e.wish]]:[])}restore(e){
return Promise.all(e.map(([t,s])=>{let n={origin:t,wish:s};return this.again(this.keep(n),n,0)}))}keep(e){if(this.all.size>=Ce)throw new RangeError(`A client ca\
nnot have more than ${Ce} interests.`);do this.handle=this.handle%Ce+1;while(this.all.has(this.handle));return this.all.set(this.handle,e),this.handle}async add(e,t){
let s=this.gate.runOf(e),n=s&&JSON.stringify(t),i=s&&[...this.all].find(([,l])=>l.origin===n&&l.run!==s),o=Object.assign(i?.[1]??{},{run:s,origin:n}),a=i?.[0]??
this.keep(o),h=o.dropped??=new Promise(l=>o.drop=l),c=l=>this.gate.pass(e,()=>this.ask(a,o,l));try{await c(t)}catch(l){throw o.wish||this.all.delete(a),l}return{
dropped:h,alter:async(l,...d)=>c(st(l,d)),close:async()=>{let{session:l}=this;this.all.get(a)===o&&(this.all.delete(a),o.session===l&&await this.requests.done(d=>this.
line.frame(203,2).int(d).int(a)).catch(d=>{if(l===this.session)throw d}))}}}async ask(e,t,s,n=0){if(this.all.get(e)!==t)throw new u("The interest is closed.",30);
let i=this.view.objects.get(s.id);if("outer"in s&&!i?.owned)throw nt("object");t.session=this.session,await this.requests.done(o=>"outer"in s?this.line.frame(205,
4).int(o).int(e).int(i.ref).int(s.outer):s.zones.reduce((a,h)=>a.int(h),this.line.frame(200,4).int(o).int(e).id(s.id).array(s.zones.length)),n),t.wish=s}async again(e,t,s){
let{session:n}=this,{wish:i}=t;for(;n===this.session&&t.wish===i&&this.all.get(e)===t;s--){try{return await this.ask(e,t,i,Ie)}catch(o){if(n!==this.session||t.wish!==
i)return;if(!s||!ie(o)){this.all.delete(e)&&t.drop?.(o);return}}await S(tt)}}};function st(r,e){return F("The interest",18+5*e.length),{id:he(r),zones:e.map(ce).
sort((t,s)=>t-s)}}function nt(r){return new u(`This client may not follow the ${r}, because it does not own it.`,11)}var we=(r,e)=>r-e<<16>>16>0;function H(r,e,t){return we(t,r.heard.get(e)??r.serial)?(r.heard.set(e,t),!0):!1}function J(r,e,t){let s=r.pending.get(e)??{count:0,truth:e?r.o[e.name]:{parent:r.o.parent,zone:r.o.zone}};s.count++,r.pending.set(e,s),e?r.o[e.name]=t:Object.assign(
r.o,t),r.store?.changed()}function Z(r,e,t,s,n){let i=e.pending.get(t);i&&(s.has(t)&&(!t?.latest||!n||H(e,t,n))&&(i.truth=s.get(t)),i.heard=!1,!(--i.count>0)&&(e.
pending.delete(t),t?r.show(e,t,i.truth,!1):r.moved(e,i.truth)))}var it=200,kt=1100,ve=class{constructor(e,t){this.line=e;this.view=t}line;view;counters=new Map;repeating=!1;set(e,t){for(let i of t){let o=e.sent.find(h=>h.f===
i.f&&!h.past);o?(o.past=!0,e.o[i.f.name]=i.v,e.store?.changed()):J(e,i.f,i.v);let a=(this.counters.get(e.o.id)??0)+1&65535;this.counters.set(e.o.id,a),e.sent.push(
{...i,serial:a,at:performance.now()})}e.sent=e.sent.slice(-64);let s=this.line.datagrams&&!e.streaming&&!e.sent.some(i=>i.streamed&&!i.past),n=new g;for(let i of e.
sent)i.past||i.streamed||!this.line.open||(!s||n.length+i.b.length>kt?this.stream(e,i):this.latest(n.array(5).int(111),e,i));n.length&&this.line.datagram(n.take()),
this.repeating||this.repeat()}latest(e,t,s){e.int(t.ref).int(s.serial).int(s.f.n).raw(s.b)}stream(e,t){t.streamed=!0,this.latest(this.line.frame(111,4),e,t)}failOver(){
for(let e of this.view.objects.values())for(let t of e.sent)t.streamed=!1;this.repeating||this.repeat()}repeat(){this.repeating=!1;for(let e of this.view.objects.
values())for(let t of e.sent)t.past||t.streamed||(this.line.open&&performance.now()-t.at>=it?this.stream(e,t):this.repeating=!0);this.repeating&&setTimeout(()=>this.
repeat(),it/4)}done(e,t,s){let n=e.sent.filter(i=>!we(i.serial,t));e.sent=e.sent.filter(i=>we(i.serial,t));for(let i of n){let o=new Map(i.serial===t?[[i.f,i.v]]:
[]);i.past||Z(this.view,e,i.f,o,s)}}refused(e,t,s,n){let i=e.sent.find(a=>a.serial===t);if(!i||i.past)return;i.past=!0,U(n);let o=new Map;M(e,n,(a,h)=>o.set(a,h)),
Z(this.view,e,i.f,o,n.int()),console.warn(`otpd: Setting ${e.kind.name}.${i.f.name} failed:`,s.message)}};function rt(r){let e=Array.isArray(r)?r:String(r).replace(/[?#].*/,"").split(","),t=e.map(s=>s.trim()).filter(s=>s||e.length===1);if(!t.length)throw new TypeError(
"The list of server addresses is empty.");return t}function We(r){let e=globalThis.location,t=r.replace(/^ws(s?:\/\/)/i,"http$1");!/^[^/]*:\/\//.test(t)&&/^(localhost|[\w-]+[.:]|\[)/.
test(t)&&(t=`${/^(localhost|127\.[\d.]+|\[::1])([:/]|$)/.test(t)&&e?.protocol!=="https:"?"http":"https"}://${t}`);try{let{protocol:s,host:n,pathname:i}=new URL(
t,e?.href);if(/^https?:$/.test(s))return`${s}//${n}${i.replace(/[^/]*\.(json|html?|php)$/,"").replace(/\/?$/,"/")}`}catch{}throw new TypeError(`"${r}" is not a \
server address. Use one such as https://play.example.com:7198.`)}function X(r,e){let{protocol:t,pathname:s}=new URL(r);return We(e.includes("/")?new URL(e,r).href:
`${t}//${e}${s}`)}async function Y(r,e){let t=0;try{let s=await fetch(r+e,{signal:AbortSignal.timeout(1e4)});return t=s.status,await(s.ok?s.json():Promise.reject(
await s.text()))}catch(s){let n=t?`The answer from ${r}${e} (status ${t}) is not that of a running otpd.`:`The server at ${r} does not answer.`;throw Object.assign(
new Error(n,{cause:s}),{status:t})}}async function xe(r){try{return(await Y(r,"agents")).map(e=>X(r,e))}catch{return[]}}function ke(r){return r.map(e=>({url:e,rank:Math.
random()})).sort((e,t)=>e.rank-t.rank).map(e=>e.url)}var Te="otpd session ",Tt=250;function qe(r){try{return globalThis.document&&r(sessionStorage)}catch{return}}function ot(r){qe(e=>e.setItem(Te+r.pass.id,JSON.stringify(
r)))}function _(r){return qe(e=>{let t=!!e.getItem(Te+r);return e.removeItem(Te+r),t})??!0}async function at(r){let e=qe(n=>Object.keys(n).filter(i=>i.startsWith(
Te)).map(i=>JSON.parse(n.getItem(i))))??[],t=[],s;for(let n of e.sort((i,o)=>o.left-i.left))Date.now()-n.left>n.pass.linger?_(n.pass.id):(r.some(i=>i===n.pass.url||
n.given.includes(i))||(s??=await xe(r[0])).includes(n.pass.url))&&t.push(n);return t}function ht(r,e){if(r.player!==e)return!1;let[t]=performance.getEntriesByType(
"navigation");return e!==void 0||t?.type==="reload"&&r.left>Date.now()-performance.now()-Tt}var Se=[1,126,155],jt=[...Se,0,128,153,345,346,347,348],St=[108,113],ct=2,Et=500,$t=2,Ot=20,At=3e3,Pt=3e3,Rt=/^(failed to fetch|fetch failed|terminated$|load failed|network ?error)/i,
Ut=r=>r?.name==="TimeoutError"||r?.name==="TypeError"&&Rt.test(r.message),je=class{constructor(e,t,s,n){this.given=e;this.options=t;this.parts=s;this.login=n;this.
closed=new Promise(i=>this.end=i)}given;options;parts;login;account="";closed;session=0;online=!0;loggedIn=!1;resuming;left;listening=new AbortController;end;ready;refuse;start(){
let{signal:e}=this.listening,t=new Promise((s,n)=>(this.ready=s,this.refuse=n));return this.options.signal?.addEventListener("abort",()=>this.close(),{signal:e}),
globalThis.document&&(addEventListener("pagehide",s=>this.hide(s.persisted),{signal:e}),addEventListener("pageshow",s=>s.persisted&&this.show(),{signal:e})),this.
connect().catch(s=>{this.refuse(s),this.close()}),t}close(e=new u("The world was closed.",0)){let{line:t,requests:s,gate:n}=this.parts;s.over||(s.over=e,this.listening.
abort(),this.left&&_(this.left),t.frame(3,0),t.close(),this.refuse(e),this.lose(e),n.open(),this.end(e))}ended(e){let{line:t,gate:s}=this.parts,n=this.resuming||
jt.includes(e.reason)||this.session&&s.current&&St.includes(e.reason);if(!this.options.login||!t.known||!n)return this.close(e);t.restart(Se.includes(e.reason)),
this.lose(e),this.connected(!1)}connected(e){e===this.online||this.parts.requests.over||(this.online=e,O(()=>this.options.connected?.(e)))}state(e,t){let{gate:s,
interests:n}=this.parts,i=s.established&&e<ct;this.account=t,s.established=e>=ct,i&&(this.loggedIn=!1,n.loggedOut()),!(!this.resuming||this.loggedIn)&&(i?(this.
resuming=void 0,this.welcomed()):this.restore(this.resuming))}async welcomed(){let{session:e}=this,{gate:t,interests:s,requests:n}=this.parts;for(let i=1,o=0;e===
this.session;i++){try{let a=t.login(h=>this.login(h,!e));return e&&this.watchLogin(),await a,e!==this.session?void 0:(this.loggedIn=!0,s.reopen(),t.open(),this.
ready())}catch(a){if(e!==this.session)return;let h=a?.name==="SyntaxError"||e&&a instanceof u&&a.code===1;if(!(a?.retry??(h?++o<=Ot:Ut(a)||(e||n.failedOver)&&ie(
a)))||!e&&i>$t)return this.refuse(a),this.close(a instanceof u?a:new u(`The login failed: ${a}`,0))}await S(Et*Math.min(i,10)*(.5+Math.random()/2))}}async watchLogin(){
let{gate:e,requests:t}=this.parts,{current:s}=e;for(;s&&s===e.current;){let{context:n}=t,i=e.established&&t.idle;if(await S(At),s===e.current&&i&&n===t.context)
return e.open()}}async connect(){let{line:e,requests:t,classes:s,gate:n}=this.parts,i=await(this.options.login?at(this.given):[]);if(t.over)return;let o=i.filter(
a=>_(a.pass.id)).find(a=>ht(a,this.options.player));if(!o)return e.start();this.resuming=o,t.context=o.context,s.number(o.names),n.logins=new Set(o.logins),n.established=
o.established,e.resume(o.pass,s.schema.hash)}async restore(e){let{session:t}=this,{view:s,interests:n}=this.parts;this.loggedIn=!0;let i=!1,o=S(Pt).then(()=>i=!0),
a=()=>!i&&t===this.session&&e.owned.some(([h])=>!s.objects.get(h)?.owned);for(;a();)await Promise.race([s.changed(),o]);if(t===this.session){for(let[h,c]of e.owned)
s.objects.has(h)&&(s.objects.get(h).granted=c);await n.restore(e.interests),t===this.session&&(this.resuming=void 0,this.ready())}}hide(e){let{line:t,gate:s,requests:n,
classes:i,view:o,interests:a}=this.parts,h=t.returns;if(h&&this.options.login&&(this.loggedIn||this.resuming)){let{interests:c,owned:l}=this.resuming??{interests:a.
ofLogin(),owned:[...o.objects.values()].filter(d=>d.owned).map(d=>[d.o.id,d.granted])};this.left=h.id,ot({pass:h,given:this.given,player:this.options.player,left:Date.
now(),established:s.established,context:n.context,names:i.kinds.map(d=>d?.name),logins:[...s.logins],interests:c,owned:l})}else e||this.close()}show(){this.left&&
!_(this.left)&&this.ended(new u("Another page of this tab has taken the session.",0,128)),this.left=void 0}lose(e){let{gate:t,grids:s,requests:n,view:i,interests:o}=this.
parts;o.session=++this.session,this.resuming=void 0,this.loggedIn=!1,this.account="",t.close(e),s.clear(),n.lose(e),i.clear()}};var Q=3e3,lt=15e3;function Ge(r,e){if(!("WebTransport"in globalThis))return["websocket"];if(e)return[e];let t=globalThis.navigator?.userAgent??"";return t.includes(
"AppleWebKit")&&!/Chrom(e|ium)\//.test(t)||new URL(r).pathname!=="/"?["websocket"]:["webtransport","websocket"]}async function dt(r,e,t,s=Q){let{protocol:n,host:i,
hostname:o,pathname:a}=new URL(r),h=n==="http:",c=h&&a==="/"?await Y(r,"client.json"):{addr:i};return(c.url||c.addr===o)&&(c.addr=i),e==="webtransport"?Mt(r,c,t,
s):Ft(r,`${h?"ws":"wss"}://${c.addr}${a}`,t,s)}async function Mt(r,e,t,s){let n=e.pin&&{serverCertificateHashes:[{algorithm:"sha-256",value:T(e.pin)}]},i=new WebTransport(
`https://${e.addr}/`,n||{});i.closed.catch(()=>{});let o,a=await new Promise((p,m)=>{o=setTimeout(m,s),i.ready.then(()=>i.createBidirectionalStream()).then(p,m)}).
catch(p=>{throw i.close(),new Error(`The server at ${r} does not answer by WebTransport.`,{cause:p})}).finally(()=>clearTimeout(o)),h=a.writable.getWriter(),{datagrams:c}=i,
l=(c.createWritable?.()??c.writable).getWriter(),d=!0,f=(p,m)=>{d&&t.closed(p,m),d=!1},y=async(p,m)=>{let A=p.getReader();for(let ne;!(ne=await A.read()).done;)
m(ne.value)},w=()=>i.closed.then(p=>f(p.closeCode??0,p.reason??""),()=>f(0,""));return y(a.readable,p=>t.stream(p)).then(w,w),y(c.readable,p=>t.datagram(p)).catch(
()=>{}),{url:r,carrier:"webtransport",send:p=>{h.write(p).catch(()=>{})},sendDatagram:p=>{l.write(p).catch(()=>{})},close(){h.close().catch(()=>{}),setTimeout(()=>d&&
i.close(),Q)}}}var It=4e3;function Ft(r,e,t,s){return new Promise((n,i)=>{if(!globalThis.WebSocket)throw new Error("This runtime has no WebSocket. Use Node.js 2\
2, or Node.js 20 with --experimental-websocket.");let o=new WebSocket(e);o.binaryType="arraybuffer",o.onmessage=c=>t.stream(new Uint8Array(c.data));let a=()=>{clearTimeout(
h),o.onerror=null,o.close(),i(new Error(`The server at ${e} does not answer.`))},h=setTimeout(a,s);o.onerror=a,o.onopen=()=>{clearTimeout(h),o.onerror=null,n({url:r,
carrier:"websocket",send:c=>o.send(c),close:()=>o.close()})},o.onclose=c=>t.closed(Math.max(0,c.code-It),c.reason)})}var ft=250,Lt=5e3,Ct=2e3,Wt=50,qt=1e3,ut=1e4,Gt=3e3,pt=3e5,Ee=class{constructor(e,t,s,n){this.given=e;this.only=t;this.roams=s;this.line=n;this.at=e[0]}given;only;roams;line;at;successor;heirs=[];others=[];tries=0;refreshed=-1/0;first;turn=0;last;running=!1;began=0;wait=ft;next=0;best;transport=0;penalty=ut;ways(){
return this.given.flatMap(e=>Ge(e,this.only).map(t=>[e,t]))}async run(){if(!this.running){for(this.running=!0;this.line.needs();){let e=performance.now();e>=this.
next&&(this.began||=e,e-this.began>Lt&&(this.wait=Math.min(2*this.wait,Ct)),this.next=e+(this.tries||!this.heirs.length?this.wait:Wt)*(.5+Math.random()),this.attempt(
this.last=this.where(e),!1),this.tries++),await new Promise(t=>setTimeout(t,this.next-e))}this.running=!1}}found(e){if(e.url!==this.at&&(this.refreshed=-1/0,this.
successor=void 0),this.at=e.url,this.first=void 0,this.reset(),this.best??=e.carrier,!(e.carrier===this.best||this.best==="websocket"))return setTimeout(()=>this.
attempt(this.at,!0),Math.max(ut,this.transport-performance.now()))}reset(){this.began=this.tries=0,this.wait=ft}refresh(){!this.roams||performance.now()-this.refreshed<
pt||(this.refreshed=performance.now(),xe(this.at).then(e=>e.length&&(this.others=e)))}moved(e,t){this.first=this.at=X(e,t),this.refreshed=-1/0}inherit(e){this.heirs=
e.map(t=>X(this.at,t))}drains(e){try{this.successor=e?X(this.at,e):void 0}catch{}}restart(e){this.first=this.successor??e,this.heirs=[],this.refreshed=-1/0}mute(){
this.only||(this.transport=performance.now()+this.penalty,this.penalty=Math.min(2*this.penalty,pt))}where(e){let{first:t}=this;if(this.first=void 0,t)return t;if(this.
line.returns()&&!(this.roams&&e-this.began>Gt))return[this.at,...this.heirs][this.tries%(this.heirs.length+1)];let s=this.turn++%2&&this.others.length?this.others:
[...new Set([this.successor??this.at,...this.heirs,...this.given])];return ke(s).find(n=>n!==this.last)??s[0]}async attempt(e,t){let s=performance.now(),n=(t||s>=
this.transport)&&(this.only??this.best)!=="websocket",i=Ge(e,this.only).find(o=>o==="websocket"?!t:n);if(i){i==="webtransport"&&(this.transport=s+qt);try{this.line.
offer(await this.line.dial(e,i),t)}catch{}}}};var ee=class{low=-1/0;high=1/0;at=0;jumps=0;roundTrip;sample(e,t,s,n){if(n<e||s<t)return;let i=(n-this.at)*5e-5,o=Math.max(s-n,this.low-i),a=Math.min(t-e,this.high+
i),h=o>a;h&&this.jumps++,this.low=h?s-n:o,this.high=h?t-e:a,this.at=n,this.roundTrip=Math.max(0,n-e-(s-t))}time(e){return e+(this.high===1/0?performance.timeOrigin:
(this.low+this.high)/2)}},Ne=class{constructor(e,t=200){this.between=e;this.delay=t}between;delay;samples=[];snapshot=!1;set(e,t){this.samples=[{at:e,v:t}],this.
snapshot=!0}add(e,t){this.snapshot&&e<=this.samples[0].at&&(this.samples[0].at=e-Math.max(this.delay,200)),this.snapshot=!1;let s=this.samples.findIndex(n=>n.at>=
e);s<0?this.samples.push({at:e,v:t}):this.samples.at(-1).at===e?this.samples[s].v=t:s>0&&this.samples[s].at>e&&this.samples.splice(s,0,{at:e,v:t}),this.samples.
length>32&&this.samples.shift()}at(e){let t=e-this.delay;for(;this.samples.length>2&&this.samples[1].at<=t;)this.samples.shift();let[s,n]=this.samples;if(!s||!n||
t<=s.at)return s?.v;let i=n.at-s.at>5*this.delay?n.at-this.delay:s.at;if(t<=n.at)return this.between(s.v,n.v,Math.max(0,(t-i)/(n.at-i)));let o=t-n.at,a=Math.min(
o,this.delay,Math.max(0,6*this.delay-o));return a>0?this.between(s.v,n.v,1+a/(n.at-i)):n.v}};var Nt=500,Dt=350,mt=1e4,zt=5e3,Vt=3e4,$e=class{constructor(e,t,s,n){this.ends=n;this.search=new Ee(e,t,s,{needs:()=>this.needs,returns:()=>!!this.pass.token,dial:(i,o)=>this.
dial(i,o),offer:(i,o)=>this.needs||o&&this.open&&i.carrier!==this.carrier?this.use(i):i.close()})}ends;clock=new ee;search;carrier="websocket";open=!1;begun=!1;link;pass={
id:"",token:"",linger:0,beat:2e3};anew="";again=!1;over=!1;answered=!1;trial;out=new g;queued=0;sent=0;kept=[];received=0;rest=new Uint8Array;heardAt=0;beatAt=0;owed=0;doubtful=!1;probed=!1;doubting;leaving;timers=[];async start(){
let e=this.search.ways();for(let t;!this.over&&(t=e.shift());){let s=await this.dial(...t,e.length?Q:lt).catch(i=>e.length?void 0:Promise.reject(i));if(!s)continue;
if(this.over)return s.close();this.use(s);let n=!e.length||await new Promise(i=>{this.trial=i,this.leaving=setTimeout(i,Q)});if(this.trial=void 0,n){let i=()=>this.
ends.fail(new u(`The server at ${s.url} does not answer.`,0));!this.over&&!this.known&&(this.leaving=setTimeout(i,Vt));return}clearTimeout(this.leaving),this.hangUp()}}resume(e,t){
this.pass={id:e.id,token:e.token,linger:e.linger,beat:e.beat},this.search.at=e.url,this.anew=t,this.leave(),this.search.run()}restart(e){this.search.restart(e?void 0:
this.link?.url),this.hangUp(!0),clearTimeout(this.leaving),this.pass.token=this.anew="",this.begun=!1,this.discard(),this.again=!0,this.search.run()}close(){this.
flush(),this.over=!0,this.trial?.(!0),this.hangUp(),clearTimeout(this.leaving)}get returns(){return this.pass.token?{...this.pass,url:this.search.at}:void 0}get resumesWithin(){
return this.pass.linger+zt}get known(){return!!this.pass.id}get datagrams(){return this.open&&!!this.link.sendDatagram}frame(e,t){return this.queued++||queueMicrotask(
()=>this.flush()),this.out.array(t+1).int(e)}datagram(e){this.link.sendDatagram(e),this.expect()}greet(e){this.sent++,this.link.send(e.take())}flush(){if(!this.
queued||!this.begun)return;let e=this.out.take();this.kept.push({b:e,from:this.sent,end:this.sent+=this.queued}),this.queued=0,this.open&&(this.link.send(e),this.
owed||=performance.now(),this.expect())}discard(){this.queued=0,this.out.take(),this.kept=[]}acknowledged(e){this.kept=this.kept.filter(t=>t.end>e)}ping(){return this.
frame(115,1).int(Math.round(performance.now()*1e3))}tick(e){this.datagrams?this.datagram(new g().array(2).int(115).int(Math.round(performance.now()*1e3)).take()):
this.ping(),this.search.refresh(),this.timers[0]=setTimeout(()=>this.tick(e-1),e>0?200:5e3)}beat(){let e=this.beatAt=performance.now();if(this.datagrams&&this.owed&&
e-this.owed>mt&&e-this.heardAt<mt)return this.search.mute(),this.hangUp(),this.lost(0,"");this.link.send(new g().array(2).int(5).int(this.received).take()),e-this.
heardAt>1e3&&this.ping(),clearTimeout(this.timers[1]),this.timers[1]=setTimeout(()=>this.beat(),this.pass.beat)}hear(e){clearTimeout(this.doubting),this.doubting=
void 0,!this.probed&&this.datagrams&&this.search.heirs.length&&this.expect(),this.probed=!1,this.heardAt=performance.now(),this.doubtful&&(this.doubtful=!1,this.
open&&(this.search.reset(),this.ends.connected(!0)));try{e(),this.open&&this.heardAt-this.beatAt>1.5*this.pass.beat&&this.beat()}catch(t){console.error("otpd:",
t),this.ends.fail(new u(`The server sent something that the client cannot read: ${t.message}`,0))}}stream(e){let{link:t}=this;if(this.answered=!0,this.owed=0,this.
trial&&clearTimeout(this.leaving),this.trial?.(!0),this.rest.length){let n=new Uint8Array(this.rest.length+e.length);n.set(this.rest),n.set(e,this.rest.length),
e=n}let s=0;for(let n;s<e.length&&(n=D(e,s))>0;s=n)if(this.received++,this.take(e.subarray(s,n)),this.over||this.link!==t)return;this.rest=e.slice(s)}take(e){let t=new b(
e);t.array();let s=t.int();switch(s){case 2:return this.pass.id=t.id(),t.bytes(),t.int(),this.pass.beat=Math.min(2e3,t.int()/3||2e3),this.carry(),this.ends.hear(
s,t);case 9:this.pass.token=N(t.bytes()),this.pass.linger=t.int();return;case 8:{this.received--,this.pass.token=N(t.bytes());let n=t.int();this.anew&&(this.sent=
n),this.anew="",this.acknowledged(n);for(let i of this.kept){let o=0;for(let a=i.from;a<n;a++)o=D(i.b,o);this.link.send(i.b.slice(o))}return this.carry()}case 28:
return this.pass.token=N(t.bytes()),this.discard(),this.sent=this.received=0,this.ends.hear(s,t),this.link&&this.carry();case 27:return this.search.inherit(Array.
from({length:t.array()},()=>t.string()));case 24:return this.received--,this.search.moved(this.link.url,t.string()),this.hangUp(!0),void this.search.run();case 4:{
let n=t.int();return this.ends.ended(new u(t.string(),0,n))}case 6:return this.acknowledged(t.int());case 116:{let[n,i,o]=[t.int()/1e3,Number(t.bigint())/1e6,Number(
t.bigint())/1e6];return this.clock.sample(n,i,o,performance.now())}}this.ends.hear(s,t)}carry(){this.open=this.begun=!0,clearTimeout(this.leaving),this.timers[2]=
this.search.found(this.link),this.beat(),this.tick(5),this.flush(),this.ends.connected(!0)}async dial(e,t,s){let n,i=o=>{n&&n===this.link&&!this.over&&o()};return n=
await dt(e,t,{stream:o=>i(()=>this.hear(()=>this.stream(o))),datagram:o=>i(()=>this.hear(()=>{for(let a=0,h;this.open&&a<o.length&&(h=D(o,a))>0;a=h)this.take(o.
subarray(a,h))})),closed:(o,a)=>i(()=>this.lost(o,a))},s),n}use(e){this.link?.sendDatagram&&!this.answered&&this.search.mute(),this.hangUp(!0),this.link=e,this.
answered=!1,this.carrier=e.carrier;let{id:t,token:s}=this.pass;if(s){let n=new g().array(this.anew?6:4).int(7).id(t).bytes(T(s)).int(this.received);e.send((this.
anew?n.bool(!0).bytes(T(this.anew)):n).take())}else this.sent=this.received=0,this.ends.hello();this.expect()}lost(e,t){this.drop(!!e),this.link=void 0,this.trial&&
!e?this.trial(!1):e||!(this.pass.token||this.again)?this.ends.ended(new u(t,0,e)):this.search.run()}hangUp(e=!1){let{link:t}=this;this.link=void 0,t?.close(),this.
drop(e)}drop(e=!1){this.timers.forEach(clearTimeout),clearTimeout(this.doubting),this.doubting=void 0,this.doubtful=!1,this.owed=0,this.rest=new Uint8Array;let{
open:t}=this;this.open=!1,!this.over&&(t&&this.leave(),!e&&this.begun&&this.ends.connected(!1))}leave(){this.leaving=setTimeout(()=>this.ends.ended(new u("",0)),
this.resumesWithin)}expect(){let e=this.search.heirs.length?Dt:Nt;this.doubting??=setTimeout(()=>{this.probed=!0,this.open&&this.ping(),this.doubting=setTimeout(
()=>{this.doubtful=!0,this.begun&&this.ends.connected(!1),this.search.run()},e)},e)}get needs(){return!this.over&&(!this.link||this.doubtful)&&!!(this.pass.token||
this.again)}};var te=class{constructor(e){this.take=e}take;snapshot;listeners=new Set;due=!1;subscribe=e=>{let t={listener:e};return this.listeners.add(t),()=>{this.listeners.
delete(t)}};getSnapshot=()=>this.snapshot??=Object.freeze(this.take());changed(){this.snapshot=void 0,!this.due&&(this.due=!0,queueMicrotask(()=>{this.due=!1;for(let e of Array.
from(this.listeners))this.listeners.has(e)&&O(e.listener)}))}};var De=2**31,Oe=class{constructor(e,t){this.classes=e;this.listeners=t}classes;listeners;objects=new Map;aliases=new Map;entries=new WeakMap;members=new Map;changes=[];adopt(){
let{schema:e,server:t}=this.classes;for(let s of this.objects.values())this.defaults(s);for(let[s,n]of Object.entries(e.uberdogs)){let i=Number(s.slice(1)),o=this.
aliases.get(De+i);o?.o.type!==n&&(o&&(o.unbound=!0),this.aliases.set(De+i,this.entry(s,this.classes.named(n),-i)))}return[...this.aliases.values()].filter(s=>s.
ref<0&&!(s.unbound=t.uberdogs[s.o.id]!==s.o.type)).map(s=>s.o)}all(e){return Array.from(this.ofClass(e).entries,t=>t.o)}watch(e){if(typeof e=="string")return this.
ofClass(e).store;let t=this.entries.get(e);if(!t)throw new TypeError("Only an object of this world, or the name of a class, can be watched.");return t.store??=new te(
()=>this.copy(t.o))}copy(e){let t=Object.assign(Object.create(Object.getPrototypeOf(e)),e);return this.entries.set(t,this.entries.get(e)),t}ofClass(e){return this.
members.has(e)||this.members.set(e,{entries:new Set,store:new te(()=>this.all(e))}),this.members.get(e)}index(e,t){for(let s of e.kind.is){let{entries:n,store:i}=this.
ofClass(s);n[t](e),i.changed()}}changed(){return new Promise(e=>this.changes.push(e))}clear(){for(let e of Array.from(this.objects.values()))this.leave(e,!1);this.
wake()}of(e){let t=this.entries.get(e);if(!t?.o.here)throw new Error(`The ${e.type} ${e.id} has left. After a new session, world.own and the enter handlers give\
 new objects.`);return t}hear(e,t){let s=()=>this.aliases.get(t.int());switch(e){case 143:case 173:return this.enter(t,e===173);case 19:{let n=t.int(),i=t.id(),
o=this.classes.kinds[t.int()];o&&(this.name(this.objects.get(i)??this.entry(i,o,n),n).told=!0);return}case 25:{let n=new Map(this.aliases);for(let i of n.keys())
i<De&&this.aliases.delete(i);for(let i=t.array();i>0;i-=2){let o=n.get(t.int()),a=t.int();o&&this.aliases.set(o.ref=a,o)}return}case 132:case 161:case 20:{let n=s();
return n?this.keep(n,e!==132,e!==161,e!==20,e!==20&&t.int()===3):void 0}case 28:{let n=new Map;for(let o=t.array();o>0;o--)n.set((t.array(),t.id()),[t.int(),t.bool(),
t.bool(),t.bool()]);let i=Array.from(this.objects.values());for(let o of i)this.aliases.delete(o.ref);for(let o of i)(o.ref=n.get(o.o.id)?.[0]??0)&&this.aliases.
set(o.ref,o);for(let o of i){let[,a,h,c]=n.get(o.o.id)??[];this.keep(o,a,h,c)}return}case 140:{let n=s();return n&&this.moved(n,U(t))}case 120:{let n=s();return n&&
G(n,t.int(),t,(i,o)=>i.latest||this.heard(n,i,o,!0),!0)}case 112:{let n=s();return n&&M(n,t,(i,o)=>i.latest||this.heard(n,i,o,!0),!0)}case 118:{let n=s();return n?
(n.serial=t.int(),this.replace(n,t,!1)):void 0}case 110:{let n=s(),i=t.int();return n&&G(n,t.int(),t,(o,a)=>H(n,o,i)&&this.heard(n,o,a,!0))}case 119:{let n=t.int(),
i=new b(t.bytes());for(let o=0,a=0;i.at<i.b.length;){let h=this.aliases.get(o=o+i.int()>>>0);a=a+i.int()&65535,h?G(h,n,i,(c,l)=>H(h,c,a)&&this.heard(h,c,l,!0)):
i.value()}}}}keep(e,t=!1,s=!1,n=!1,i=!1){let o=e.owned&&!s;if(e.seen&&=t,e.told&&=n,e.o.owned=!!(e.owned&&=s),!e.seen&&!e.owned&&!e.told)return this.leave(e,i);
o&&this.disown(e),e.store?.changed()}entry(e,t,s){let n=Object.assign(Object.create(t.make),{id:e,type:t.name,parent:"",zone:0,owned:!1,here:!0}),i={o:n,kind:t,
ref:s,life:0n,serial:0,heard:new Map,pending:new Map,sent:[],streaming:0};return this.entries.set(n,i),this.defaults(i),i}defaults(e){for(let t of e.kind.fields)
!t.kind&&e.o[t.name]===void 0&&this.show(e,t,!t.hidden||t.hidden==="others"&&e.owned?I(t):void 0,!1)}disown(e){for(let t of e.kind.fields)!t.hidden&&(e.kind.served.
get(t.n)?.hidden!=="others"||R(e,t,"party"))||(e.pending.delete(t),e.o[t.name]=t.hidden?void 0:I(t))}name(e,t){return this.aliases.get(e.ref)===e&&this.aliases.
delete(e.ref),e.ref=t,this.aliases.set(t,e),this.objects.set(e.o.id,e),e}enter(e,t){let s=e.int(),n=e.id(),i=this.classes.kinds[e.int()];if(!i)return;let o=U(e),
a=e.int(),h=t||e.bool();e.array();let c=e.bigint();e.int(),e.int();let l=this.objects.get(n);l?.entered&&l.life!==c&&(this.leave(l,!0),l=void 0),l=this.name(l??
this.entry(n,i,s),s),l.life=c,l.serial=a,l.heard.clear(),t||(l.seen=!0),l.owned||=h,l.o.owned=l.owned,l.store?.changed(),this.moved(l,o),this.replace(l,e,t),h&&
this.defaults(l),l.entered||(l.entered=!0,this.index(l,"add"),this.listeners.tell(l,"enter")),h&&this.wake()}replace(e,t,s){let n=new Set(e.entered?e.kind.fields:
[]);M(e,t,(i,o)=>{n.delete(i),this.heard(e,i,o,!1)},!0);for(let i of n)!i.kind&&(R(e,i,"broadcast")||R(e,i,"clrecv")||s&&R(e,i,"ownrecv"))&&this.heard(e,i,I(i),
!1)}wake(){this.changes.splice(0).forEach(e=>e())}leave(e,t){e.o.here&&(this.aliases.delete(e.ref),this.objects.delete(e.o.id),e.o.here=!1,e.store?.changed(),e.
entered&&(e.entered=!1,this.index(e,"delete"),this.listeners.tell(e,"leave",t)))}moved(e,t){let s=e.pending.get(null);s?s.truth=t:(e.o.parent!==t.parent||e.o.zone!==
t.zone)&&(Object.assign(e.o,t),e.store?.changed(),e.entered&&this.listeners.tell(e,"move"))}heard(e,t,s,n){let i=e.pending.get(t);t.kind?this.listeners.tell(e,t.
name,s):i?Object.assign(i,{truth:s,heard:!0}):this.show(e,t,s,n)}show(e,t,s,n){let i=e.o[t.name];e.o[t.name]=s,e.store&&!x(i,s)&&e.store.changed();let o=`${t.name}\
Entry`;e.entered&&ae(t)&&!e.kind.named.has(o)&&this.listeners.find(e,o)&&Ke(t.type,i??I(t),s??I(t),(...a)=>this.listeners.tell(e,o,...a)),e.entered&&(n||!x(i,s))&&
this.listeners.tell(e,t.name,s,i)}};var Ae=class{constructor(e,t,s,n,i){this.line=e;this.requests=t;this.view=s;this.grids=n;this.latest=i}line;requests;view;grids;latest;put(e,t,s){let n=this.view.
of(e),i=Object.entries(Re(t,"The argument with the values")).map(([a,h])=>q(n,a,h)).sort((a,h)=>a.f.n-h.f.n);if(s=s?{parent:he(s.parent),zone:ce(s.zone)}:this.grids.
step(n,i.find(a=>a.f.position)?.v),s?.parent===e.id&&$("The parent",e.id,"be another object than the one that moves"),s&&!n.owned)throw new u(`This client may n\
ot move a ${e.type} that it does not own.`,11);if(F(i.map(a=>`${e.type}.${a.f.name}`).join(" with "),i.reduce((a,h)=>a+3+h.b.length,s?21:-3)),!s&&i.every(a=>a.f.
latest))return this.latest.set(n,i),Promise.resolve();for(let a of n.sent)!a.streamed&&!a.past&&this.latest.stream(n,a);for(let a of i)a.f.kind||J(n,a.f,a.v);s&&
J(n,null,s),n.streaming++;let o=new Promise((a,h)=>{let c=this.requests.ask((d,f)=>{n.streaming--;let y=i.filter(m=>!(n.pending.get(m.f)?.heard&&R(n,m.f,"review"))),
w=new Map(d?[]:[...y.map(m=>[m.f,m.v]),[null,s]]);if(d&&f){let m=U(f);m.parent&&w.set(null,m),M(n,f,(A,ne)=>w.set(A,ne))}let p=f?.int()??0;for(let m of[...i.filter(
A=>!A.f.kind).map(A=>A.f),...s?[null]:[]])Z(this.view,n,m,w,p);d?h(d):a()}),l=s?this.line.frame(10,4).int(c).int(n.ref).array(2).id(s.parent).int(s.zone):this.line.
frame(121,3).int(c).int(n.ref);l.map(i.length);for(let d of i)l.int(d.f.n).raw(d.b)});return o.catch(a=>this.requests.over||console.warn(`otpd: Setting ${Object.
keys(t).join(", ")} of ${n.kind.name} failed:`,a.message)),o}};var se=class{constructor(e,t,s,n){this.options=s;this.line=new $e(e,s.carrier,!!s.login,{hello:()=>this.hello(!1),hear:(f,y)=>this.hear(f,y),connected:f=>this.life.
connected(f),ended:f=>this.life.ended(f),fail:f=>this.life.close(f)}),this.classes=new pe(t,n,(f,y,w,p)=>this.invoke(f,y,w,p)),this.view=new Oe(this.classes,this.
listeners),this.interests=new be(this.line,this.requests,this.view,this.gate),this.latest=new ve(this.line,this.view),this.writes=new Ae(this.line,this.requests,
this.view,this.grids,this.latest),this.calls=new fe(this.line,this.requests,this.view,this.listeners);let{line:i,gate:o,requests:a,classes:h,view:c,grids:l,interests:d}=this;
this.life=new je(e,s,{line:i,gate:o,requests:a,classes:h,view:c,grids:l,interests:d},(f,y)=>this.login(f,y)),this.closed=this.life.closed,this.adopt(t)}options;closed;line;life;classes;view;interests;latest;writes;calls;requests=new de;listeners=new ye;grids=new ge;gate=new me;uberdogs=[];outdated;start(){
return this.life.start()}get successor(){return this.line.search.successor}get[Symbol.toStringTag](){return"World"}get account(){return this.life.account}get carrier(){
return this.line.carrier}get roundTrip(){return this.clock.roundTrip}get clock(){return this.line.clock}now(){return this.clock.time(performance.now())}on(e,t){
let s=this.classes.named(e)?.named;for(let o in t)s&&(s.has(o)||s.has(o.replace(/Entry$/,""))||/^(enter|leave|move)$/.test(o))||console.warn(`otpd: ${e} has no \
field ${o}.`);let n=this.listeners.add(e,t),i=t.enter;for(let o of this.view.all(e))o.here&&O(()=>i?.call(t,o));return n}all(e){return this.view.all(e)}watch(e){
return this.view.watch(e)}find(e){return this.view.objects.get(e)?.o}async own(e,{signal:t}={}){for(;;){t?.throwIfAborted();let s=this.view.all(e).find(n=>n.owned);
if(s)return s;if(this.requests.over)throw this.requests.over;await j(t,this.view.changed())}}async open(e,...t){return this.interests.open(this,e,t)}async follow(e,t=0){
return this.interests.follow(this,e,t)}set(e,t){return this.put(this,e,t)}move(e,t,s,n={}){return this.writes.put(e,n,{parent:t,zone:s})}allow(e,...t){return this.
view.of(e).granted=t,e}fieldsOf(e){return this.view.of(e).kind.fields}round(e,t,s){return W(t.type,t.longer?k(t.type,s,void 0):s,`${e.type}.${t.name}`)}close(){
this.life.close()}login(e,t){let s=new Map(this.uberdogs.map(i=>[i,t?i:this.view.copy(i)])),n=t?this:new Proxy(this,{get(i,o,a){let h=Reflect.get(i,o,a);return s.
get(h)??h}});return e.keys=new Set([n,...s.values()]),this.options.login?.(n)}invoke(e,t,s,n){if(t.kind!=="call")return this.put(e,e,{[t.name]:s});let i=this.view.
of(e);!n&&t.type.is==="struct"&&!Object.keys(t.type.of).length&&([s,n]=[void 0,s]);let o=n?.signal;return i.ref>=0?this.calls.call(i,t.name,s,n):(async()=>{let{
v:h}=q(i,t.name,s,!0);return this.gate.pass(e,this.inThisSchema(()=>this.calls.call(i,t.name,h,n)),{call:`${e.type}.${t.name}`,signal:o,timeout:ue})})()}put(e,t,s){
if(this.view.of(t).ref>=0)return this.writes.put(t,s);let n=this.gate.pass(e,this.inThisSchema(()=>this.writes.put(t,s)),{timeout:ue});return n.catch(()=>{}),n}inThisSchema(e){
let{outdated:t}=this;return()=>t===this.outdated?e():Promise.reject(this.outdated)}hello(e){let{schema:t,server:s}=this.classes;!e&&s!==t&&t.anonymous&&this.adopt(
t);let n=e||t.anonymous?T(t.hash):new Uint8Array(32),i=new g().array(7).int(1).string(this.options.version??"").bytes(n);this.line.greet(i.string(this.options.meta??
"").bool(e).bool(!1).int(3578|(this.options.draining?4:0)))}adopt(e){let t=this.classes.adopt(e);this.uberdogs=this.view.adopt();for(let s of[...this.uberdogs].
reverse())this[s.type]=s;return t?(this.outdated=new u(`The request was not sent, because the server's schema has changed: ${t}`,20),this.life.ended(new u(`The \
server's schema is incompatible with the client's: ${t}`,0,this.classes.follows?126:125)),!1):!0}hear(e,t){let s=()=>this.view.aliases.get(t.int());switch(e){case 2:
return void this.life.welcomed();case 15:{let n=new TextDecoder().decode(t.bytes());if(n[0]!=="{")this.classes.number([...n.matchAll(/^dclass (\w+)/gm)].map(i=>i[1]));else if(!this.
adopt(JSON.parse(n)))return;return this.line.open?void 0:this.hello(!0)}case 14:return this.life.state(t.int(),t.id());case 23:{let n=t.int()/1e6,i=t.string();return this.
line.search.drains(n?i:""),O(()=>this.options.draining?.(n?new Date(n):void 0,i))}case 113:{let n=t.int();return t.value(),this.requests.answer(n,null,t)}case 114:{
let n=s();return n&&this.latest.done(n,t.int(),t.int())}case 13:{let n=t.int(),i=s(),o=t.int(),a=t.int(),h=new u(t.string(),a);return n?this.requests.answer(n,h,
t):i&&this.latest.refused(i,o,h,t)}case 12:case 204:{let n=t.int();e===204&&t.int();let i=t.int(),o=t.string();return this.requests.answer(n,i?new u(o,i):null,t)}case 16:{
let n=t.int();return t.id(),t.value(),t.bool()?void this.interests.closed(n):void 0}case 28:return this.requests.failOver(()=>{this.view.hear(e,t),this.latest.failOver()});case 22:
return this.requests.caughtUp();case 17:return void this.calls.called(t);case 21:return this.grids.hear(t);case 25:this.line.frame(26,0)}this.view.hear(e,t)}};var Kt=3e3;async function Bt(r,e,t={}){if(e&&!e.classes)throw new TypeError("The second argument of connect must be a schema or null. The options are the third.");
let s=rt(r);!t.carrier&&s.every(a=>/^wss?:\/\//i.test(a))&&(t={...t,carrier:"websocket"});let n=s.map(We),{signal:i}=t,o;for(let a=50;;a*=2){let h=[...o?.successor?
[o.successor]:[],...ke(n)];try{let c=e??await j(i,gt(h));return i?.throwIfAborted(),o=new se(h,c,t,!e),await o.start(),i?.throwIfAborted(),o}catch(c){if(i?.throwIfAborted(),
!(c instanceof u&&Se.includes(c.reason))||a>Kt)throw c}await j(i,S(a))}}async function gt([r,...e]){try{return await Y(r,"schema.json")}catch(t){if(e.length)return gt(
e);throw t.status===503?new u(`The server at ${r} has no schema yet.`,0,126):t}}export{ee as Clock,b as Reader,u as ServerError,se as Session,Ne as Smoother,g as Writer,Bt as connect,Le as difference,v as read,E as write};
