function c(i,t,e,s,n={}){return new d(i,t,e,s,n)}var d=class{constructor(t,e,s,n,a){this.world=t;this.o=e;this.step=n;this.options=a;let o=t.fieldsOf(e),r=o.find(
h=>h.predicted&&h.name===s);if(!r)throw new TypeError(`${e.type} has no predicted field ${s}.`);this.body=r,this.stick=o.find(h=>h.input),this.truth=e[s],this.last=
this.truth.Input,this.ends=this.wrong=[this.truth,this.truth]}world;o;step;options;stick;body;truth;ends;last;unused=[];credit=1;at=performance.now();sent=0;wrong;correctedAt=-1/0;warned=!1;due(){
let t=this.reconcile();return this.credit=this.credit>=1?1:this.credit+this.stepsUntil(t),this.at=t,!this.o.here||!this.o.owned?0:(this.unused.length&&t-this.sent>=
1e3&&this.send(this.unused,this.last,t),Math.min(Math.floor(this.credit+1e-6),this.room))}input(t){let e=this.reconcile();if(this.room<=0)throw new RangeError("\
Too many inputs are unconfirmed. Send no more than due() allows.");let s=this.world.round(this.o,this.stick,{First:0,Inputs:[t]}).Inputs[0],n=this.apply(this.ends[1],
s);this.send([...this.unused,s],this.last+1>>>0,e),this.ends=[this.ends[1],n],this.eased(e)<1&&(this.wrong=[this.wrong[1],this.apply(this.wrong[1],s)]),this.credit=
Math.max(0,this.credit-1)}get value(){return this.reconcile(),this.ends[1]}get shown(){let t=this.reconcile(),[e,s]=this.blend(t),n=this.credit+this.stepsUntil(
t);return n<1&&this.options.between?this.options.between(e,s,n):s}get room(){return Math.ceil(this.stick.input)-this.unused.length}stepsUntil(t){let e=this.stick.
input/1e3,s=this.unused.length-1>((this.world.roundTrip??1/0)+200)*e;return Math.min(t-this.at,250)*e*(s?.9:1)}send(t,e,s){this.world.set(this.o,{[this.stick.name]:{
First:e-t.length+1>>>0,Inputs:t}}),this.unused=t,this.last=e,this.sent=s}apply(t,e){let s={...t,...this.step(structuredClone(t),structuredClone(e))};try{return this.
world.round(this.o,this.body,s)}catch(n){return this.warned||console.warn("otpd: A predicted step was dropped:",n.message),this.warned=!0,t}}eased(t){let{ease:e=100,
between:s}=this.options;return s&&e>0?Math.min(1,(t-this.correctedAt)/e):1}blend(t){let e=this.eased(t);return e<1?this.ends.map((s,n)=>this.options.between(this.
wrong[n],s,e)):this.ends}reconcile(){let t=performance.now(),e=this.o[this.body.name];if(!e||!this.o.here)return t;if(!this.o.owned&&this.unused.length)[this.unused,
this.last]=[[],e.Input];else if(e===this.truth)return t;this.truth=e;let s=this.last-e.Input|0;s<0&&(this.last=e.Input),this.unused=this.unused.slice(Math.max(0,
this.unused.length-s));let n=this.unused.reduce(([,r],h)=>[r,this.apply(r,h)],[e,e]),[a,o]=[this.ends[1],n[1]];return Object.keys(o).every(r=>r==="Input"||o[r]instanceof
Date||u(a[r],o[r]))?(this.ends=[this.ends[0],o],t):(this.wrong=this.blend(t),this.correctedAt=t,this.ends=n,this.options.corrected?.(a,o),t)}};function u(i,t){return typeof i!=
"object"||typeof t!="object"?i===t||Object.is(i,t):i instanceof Date?+i==+t:Object.keys(i).length===Object.keys(t).length&&Object.keys(i).every(e=>u(i[e],t[e]))}export{d as Predictor,c as predict};
