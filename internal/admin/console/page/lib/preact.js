var l_=function(e,_,n,o){var r;_[0]=0;for(var t=1;t<_.length;t++){var u=_[t++],c=_[t]?(_[0]|=u?1:2,n[_[t++]]):_[++t];u===3?o[0]=c:u===4?o[1]=Object.assign(o[1]||
{},c):u===5?(o[1]=o[1]||{})[_[++t]]=c:u===6?o[1][_[++t]]+=c+"":u?(r=e.apply(c,l_(e,c,n,["",null])),o.push(r),c[0]?_[0]|=2:(_[t-2]=0,_[t]=r)):o.push(c)}return o},
f_=new Map;function a_(e){var _=f_.get(this);return _||(_=new Map,f_.set(this,_)),(_=l_(this,_.get(e)||(_.set(e,_=(function(n){for(var o,r,t=1,u="",c="",f=[0],h=function(l){
t===1&&(l||(u=u.replace(/^\s*\n\s*|\s*\n\s*$/g,"")))?f.push(0,l,u):t===3&&(l||u)?(f.push(3,l,u),t=2):t===2&&u==="..."&&l?f.push(4,l,0):t===2&&u&&!l?f.push(5,0,!0,
u):t>=5&&((u||!l&&t===5)&&(f.push(t,0,u,r),t=6),l&&(f.push(t,l,0,r),t=6)),u=""},s=0;s<n.length;s++){s&&(t===1&&h(),h(s));for(var d=0;d<n[s].length;d++)o=n[s][d],
t===1?o==="<"?(h(),f=[f],t=3):u+=o:t===4?u==="--"&&o===">"?(t=1,u=""):u=o+u[0]:c?o===c?c="":u+=o:o==='"'||o==="'"?c=o:o===">"?(h(),t=1):t&&(o==="="?(t=5,r=u,u=""):
o==="/"&&(t<5||n[s][d+1]===">")?(h(),t===3&&(f=f[0]),t=f,(f=f[0]).push(2,0,t),t=0):o===" "||o==="	"||o===`
`||o==="\r"?(h(),t=2):u+=o),t===3&&u==="!--"&&(t=4,f=f[0])}return h(),f})(e)),_),arguments,[])).length>1?_:_[0]}var v,h_,$_,H,J,j,d_,L,v_,X,K,m_,W=Symbol.for("pv"),q={},B=[],L_=/^m(i|n|o|s|text|space)$/,g_=Array.isArray,Y=B.slice,U=Object.assign;function D(e){e&&e.parentNode&&
e.remove()}function Z(e,_,n){var o,r,t,u={},c=arguments.length;for(t in _)t=="key"?o=_[t]:t=="ref"&&typeof e!="function"?r=_[t]:u[t]=_[t];return c>2&&(u.children=
c>3?Y.call(arguments,2):n),A(e,u,o,r,null)}function A(e,_,n,o,r){var t={type:e,props:_,key:n,ref:o,__k:null,__:null,__b:0,__e:null,__c:null,constructor:W,__v:r||++h_,__i:-1,__u:0};return!r&&v.vnode&&v.vnode(
t),t}function O(e){return e.children}function R(e,_){this.props=e,this.context=_,this.__g=0}function N(e,_){if(_!=null){for(var n;_<e.__k.length;_++)if((n=e.__k[_])&&
n.__e)return n.__e;if(typeof e.type!="function"||e.props.__P)return null}return e.__&&N(e.__,e.__i+1)}function Q(e){(8&e.__g||(e.__g|=8,H.push(e),j++))&&J==v.debounceRendering||
((J=v.debounceRendering)||queueMicrotask)(y_)}function y_(){try{for(var e,_,n,o,r,t,u,c=1;H.length;)if(v.__k&&v.__k(),H.length>c&&H.sort(d_),e=H.shift(),c=H.length,
e&&8&e.__g&&(r=e.__P)&&(o=(_=e.__v).__e,t=[],u=[],(n=U({constructor:W},_)).__v=_.__v+1,v.vnode&&v.vnode(n),__(r,n,_,e.__n,r.namespaceURI,32&_.__u?[o]:null,t,o||
N(_),32&_.__u,u),n.__v=_.__v,n.__.__k[n.__i]=n,w_(t,n,u),_.__=_.__e=null,n.__e!=o))for(;(n=n.__)&&n.__c&&!n.props.__P;)n.__e=null,n.__k.some(function(f){return f&&
(n.__e=f.__e)})}finally{(j=H.length)&&(J||queueMicrotask)(y_)}}function k_(e,_,n,o,r,t,u,c,f,h,s){var d,l,i,a,k,m,g,p=o.__k||B;for(g_(_)||(_=[_]),f=R_(n,_,p,f,m=
_.length),d=0;d<m;d++)(i=n.__k[d])!=null&&(l=~i.__i&&p[i.__i]||q,i.__i=d,g=__(e,i,l,r,t,u,c,f,h,s),a=i.__e,(l.ref!=i.ref||8&l.__u)&&(l.ref&&e_(l.ref,null,i,l),i.
ref&&s.push(i.ref,i.__c||a,i)),k=k||a,!(4&i.__u)||i.__v&&f&&f==l.__e&&typeof i.type=="function"?typeof i.type=="function"&&g!==void 0?f=g:a&&(f=a.nextSibling):f=
b_(i,f,e,!l.__v),l.__&&(l.__=l.__e=null),i.__u&=-21);return n.__e=k,f}function R_(e,_,n,o,r){var t,u,c,f,h,s,d,l,i,a=n.length,k=a,m=0,g=0,p=e.__k=Array(r);for(t=
0;t<r;t++)(u=_[t])!=null&&typeof u!="boolean"&&typeof u!="function"?(typeof u!="object"||u.constructor===String?u=p[t]=A(null,u):g_(u)?u=p[t]=A(O,{children:u}):
u.constructor===W&&u.__b?u=p[t]=A(u.type,u.props,u.key,u.ref,u.__v):p[t]=u,f=t+m,u.__=e,u.__b=e.__b+1,c=null,~(h=u.__i=I_(u,n,f,k))&&(k--,(c=n[h])&&(c.__u|=2)),
c&&c.__v?(u.__u|=16,h==f-1?m--:h==f+1?m++:h!=f&&(h>f?m--:m++,g=1)):(~h||(r>a?m--:r<a&&m++),typeof u.type!="function"&&(u.__u|=4))):p[t]=null;if(g){for(s=[],d=[],
t=0;t<r;t++)if((u=p[t])&&16&u.__u){for(m=0,l=s.length;m<l;)s[i=m+l>>1]<u.__i?m=i+1:l=i;s[m]=u.__i,d[t]=m+1}for(m=s.length;t--;)d[t]&&(d[t]==m?m--:p[t].__u|=4)}if(k)
for(t=0;t<a;t++)!(c=n[t])||2&c.__u||(c.__e==o&&(o=N(c)),n_(c,c));return o}function b_(e,_,n,o){var r,t,u,c,f;if(typeof e.type=="function"){if(e.props.__P)return _;
if(r=e.__k)for(t=0;t<r.length;t++)(u=r[t])&&(u.__=e,_=b_(u,_,n,!1));return _}for(_&&!_.parentNode&&(_=N(e))&&!_.parentNode&&(_=null),c=e.__e,f=_;f&&f.nodeType==
8;)f=f.nextSibling;for(c!=f&&(!o&&n.moveBefore&&c.parentNode?n.moveBefore(c,_):n.insertBefore(c,_||null)),_=c;(_=_&&_.nextSibling)&&_.nodeType==8&&!_.data.startsWith(
"$s"););return _}function I_(e,_,n,o){var r,t=e.key,u=e.type,c=_[n],f=c&&!(2&c.__u);if(c===null&&t==null||f&&t==c.key&&u==c.type)return n;if(o>(f?1:0)){for(r=n-1;r>=0;r--)if((c=
_[r])&&!(2&c.__u)&&t==c.key&&u==c.type)return r;for(r=n+1;r<_.length;r++)if((c=_[r])&&!(2&c.__u)&&t==c.key&&u==c.type)return r}return-1}function p_(e,_,n){n==null&&
(n=""),_[0]=="-"?e.setProperty(_,n):e[_]=n}function $(e,_,n,o,r){var t,u;if(_=="style")if(typeof n=="string")e.style.cssText=n;else{if(typeof o=="string"&&(e.style.
cssText=o=""),o)for(_ in o)n&&_ in n||p_(e.style,_);if(n)for(_ in n)o&&n[_]===o[_]||p_(e.style,_,n[_])}else if(_[0]=="o"&&_[1]=="n")typeof n!="function"&&(n=null),
(e.__e||(e.__e={}))[_]=n,n&&typeof o=="function"||(u=K[_]||(K[_]=j_(_)),(e.__a||(e.__a={}))[_]=X,t=_!=(_=_.replace(v_,"$1")),(_=_.slice(2))[0]<"a"&&(_=_.toLowerCase()),
n?e.addEventListener(_,u,t):e.removeEventListener(_,u,t));else{if(r=="http://www.w3.org/2000/svg")_=_.replace(/xlink(H|:h)/,"h").replace(/sName$/,"s");else if(_!=
"width"&&_!="height"&&_!="href"&&_!="list"&&_!="form"&&_!="tabIndex"&&_!="download"&&_!="rowSpan"&&_!="colSpan"&&_!="role"&&_!="popover"&&_ in e)try{return void(e[_]=
n??"")}catch{}if(typeof n=="function")return;n==null||n===!1&&_[4]!="-"?e.removeAttribute(_):e.setAttribute(_,_=="popover"&&n==1?"":n)}}function j_(e){return function(_){
var n=this.__e;if(n){if(n=n[e],_[L]==null)_[L]=X++;else if(_[L]<this.__a[e])return;return n(v.event?v.event(_):_)}}}function __(e,_,n,o,r,t,u,c,f,h){var s,d,l,i,
a,k,m,g,p,b,y,G,r_,i_,T,c_,S,M,P=_.type;if(_.constructor!==W)return null;128&n.__u&&(f=32&n.__u,s=n.__c.__z)&&(_.__u|=f,d=t=[],s.nodeType==8?c=I(s,t):t.push(s),
c=t[0]||c),(s=v.__b)&&s(_);_:if(typeof P=="function"){l=u.length;try{if(g=_.props,p=(s=P.prototype)&&s.render,b=(s=P.contextType)&&o[s.__c],y=s?b?b.props.value:
s.__:o,(i=n.__c)?(_.__c=i,2&i.__g&&(i.__g|=1)):(p?_.__c=i=new P(g,y):(_.__c=i=new R(g,y),i.constructor=P,i.render=B_),b&&b.sub(i),i.state||(i.state={}),i.__n=o,
i.__g|=8,i.__h=[],i.__k=[]),p&&(i.__s||(i.__s=i.state),P.getDerivedStateFromProps&&(i.__s==i.state&&(i.__s=U({},i.__s)),U(i.__s,P.getDerivedStateFromProps(g,i.__s)))),
a=i.props,k=i.state,i.__v=_,n.__c){if(g!==a&&p&&!P.getDerivedStateFromProps&&i.componentWillReceiveProps&&i.componentWillReceiveProps(g,y),_.__v==n.__v&&!(8&i.__g)||
!(4&i.__g)&&i.shouldComponentUpdate&&i.shouldComponentUpdate(g,i.__s,y)===!1){_.__v!=n.__v&&(i.props=g,i.state=i.__s,i.__g&=-9),_.__e=n.__e,_.__k=n.__k,_.__k.some(
function(C){C&&(C.__=_)}),B.push.apply(i.__h,i.__k),i.__k=[],i.__h.length&&u.push(i),c=N(n);break _}i.componentWillUpdate&&i.componentWillUpdate(g,i.__s,y),p&&i.
componentDidUpdate&&i.__h.push(function(){i.componentDidUpdate(a,k,m)})}else p&&!P.getDerivedStateFromProps&&i.componentWillMount&&i.componentWillMount(),p&&i.componentDidMount&&
i.__h.push(i.componentDidMount);i.context=y,i.props=g,i.__P=e,i.__g&=-5,G=v.__r,r_=p?1:25;do i.__g&=-9,G&&G(_),s=i.render(i.props,i.state=i.__s,i.context);while(8&
i.__g&&--r_);p&&(B.push.apply(i.__h,i.__k),i.__k=[]),i.state=i.__s,i.getChildContext&&(o=U({},o,i.getChildContext())),p&&n.__c&&i.getSnapshotBeforeUpdate&&(m=i.
getSnapshotBeforeUpdate(a,k)),i_=s&&s.type===O&&s.key==null?s.props.children:s,g.__P&&(s=c,r=(e=g.__P).namespaceURI,f=t=null,n.props&&n.props.__P!=e&&(n.__k.some(
function(C){C&&n_(C,C)}),n.__k=null),c=n.__k&&N(n,0)),c=k_(e,i_,_,n,o,r,t,u,c,f,h),g.__P&&(_.__e=null,c=s),_.__u&=-161,d&&d.some(D),i.__h.length&&u.push(i),1&i.
__g&&(i.__g&=-4)}catch(C){if(u.length=l,_.__v=null,f||t)if(C&&C.then){if(_.__u|=128|f,t){for(~(S=t.indexOf(c||void 0))||(S=t.length);(M=t[S-1])&&M.nodeType==8;)
S--;for(;S<t.length;S++)if(M=t[S])if(t[S]=null,T){if(M==c_)break}else{if(M.nodeType!=8)break;M.data.startsWith("$s")&&(c_=I(T=M))}}if(!T){for(;c&&c.nodeType==8&&
c.nextSibling;)c=c.nextSibling;T=c}(s=I(T=_.__c.__z||(_.__c.__z=T)))?(_.__e=T,c=s):_.__e=c,c=c&&c.nextSibling}else t&&t.some(D);else _.__e=n.__e;_.__k||(_.__k=n.
__k||[]),_.__k.some(function(s_){s_&&(s_.__=_)}),C&&C.then||x_(_),(s=n.__c)&&s.__v!=_&&((_.__c=s).__v=_),v.__e(C,_,n)}}else c=_.__e=q_(n.__e,_,n,o,r,t,u,f,h,e);
return(s=v.diffed)&&s(_),c}function I(e,_){if(e&&e.nodeType==8&&e.data.startsWith("$s"))for(var n=1;e=e.nextSibling;){if(e.nodeType==8){if(e.data.startsWith("$s"))
n++;else if(e.data.startsWith("/$s")&&!--n)return e}_&&_.push(e)}}function x_(e){e&&(e.__c&&(e.__c.__g|=4),e.__k&&e.__k.some(x_))}function w_(e,_,n){for(var o=0;o<
n.length;)e_(n[o++],n[o++],n[o++]);v.__c&&v.__c(_,e),e.some(function(r){try{e=r.__h,r.__h=[],e.some(function(t){t.call(r)})}catch(t){v.__e(t,r.__v)}})}function q_(e,_,n,o,r,t,u,c,f,h){
var s,d,l,i,a,k,m,g,p=n.props||q,b=_.props,y=_.type;if(y=="svg"?r="http://www.w3.org/2000/svg":y=="math"?r="http://www.w3.org/1998/Math/MathML":r||(r="http://ww\
w.w3.org/1999/xhtml"),t){for(s=0;s<t.length;s++)if((a=t[s])&&(y?a.localName==y:a.nodeType==3)){e=a,t[s]=null;break}}if(!e){if(g=h.ownerDocument||document,!y)return g.
createTextNode(b);e=g.createElementNS(r,y,b.is?b:h),c&&(v.__m&&v.__m(_,t),c=!1),t=null}if(y){if(h=y=="template"&&e.content||e,t=y=="textarea"&&b.defaultValue!=null?
null:t&&Y.call(h.childNodes),!c&&t)for(p={},s=0;s<e.attributes.length;s++)p[(a=e.attributes[s]).name]=a.value;for(s in p)a=p[s],s=="dangerouslySetInnerHTML"?l=a:
s=="children"||s in b||s=="value"&&"defaultValue"in b||s=="checked"&&"defaultChecked"in b||$(e,s,null,a,r);for(s in b)a=b[s],s=="children"?i=a:s=="dangerouslySe\
tInnerHTML"?d=a:s=="value"?k=a:s=="checked"?m=a:c&&typeof a!="function"||p[s]===a||$(e,s,a,p[s],r);d?(c||l&&(d.__html==l.__html||d.__html==e.innerHTML)||(e.innerHTML=
d.__html),_.__k=[]):(l&&(e.textContent=""),(y=="foreignObject"||r=="http://www.w3.org/1998/Math/MathML"&&L_.test(y))&&(r="http://www.w3.org/1999/xhtml"),k_(h,i,
_,n,o,r,t,u,t?t[0]:n.__k&&N(n,0),c,f),t&&t.some(D)),c&&y!="textarea"||(s="value",y=="progress"&&k==null?e.removeAttribute(s):k==null||k===e[s]&&(y!="progress"||
k)||$(e,s,k,p[s],r),s="checked",m!=null&&m!=e[s]&&$(e,s,m,p[s],r))}else p===b||c&&e.data==b||(e.data=b);return e}function e_(e,_,n,o){try{typeof e=="function"?_?
_.__x=e(_)||1:o&&(o=o.__c||o.__e)&&(_=o.__x)&&(o.__x=null,typeof _=="function"?_():e(null)):e.current=_}catch(r){v.__e(r,n)}}function n_(e,_,n){var o,r,t,u;if(v.
unmount&&v.unmount(e),!(o=e.ref)||o.current&&o.current!=e.__e||e_(o,null,_,e),o=e.__c){if(o.componentWillUnmount)try{o.componentWillUnmount()}catch(c){v.__e(c,_)}
o.__P=o.__n=null}if(o=e.__k)for(u=0;u<o.length;u++)o[u]&&n_(o[u],_,typeof e.type!="function"||n&&!e.props.__P);n||((o=e.__c)&&(o=o.__z)&&(r=I(o,t=[]))&&(o==e.__e&&
t.some(D),D(r),D(o)),D(e.__e)),e.__e=e.__c=e.__=null}function B_(e,_,n){return this.constructor(e,n)}function O_(e,_){var n,o,r,t;v.__&&v.__(e,_),_.nodeType==9&&
(_=_.documentElement),o=(n=e&&32&e.__u)?null:_.__k,_.__k=A(O,{children:[e]}),r=[],t=[],__(_,_.__k,o||q,q,_.namespaceURI,o?null:_.firstChild?Y.call(_.childNodes):
null,r,o?o.__e:_.firstChild,n,t),w_(r,_.__k,t),_.__k.props.children=null}function V_(e){function _(n){var o,r;return this.getChildContext||(o=new Set,(r={})[_.__c]=this,this.getChildContext=function(){return r},this.shouldComponentUpdate=
function(t){this.props.value!=t.value&&o.forEach(function(u){u.__g|=4,Q(u)})},this.sub=function(t){o.add(t);var u=t.componentWillUnmount;t.componentWillUnmount=
function(){o.delete(t),u&&u.call(t)}}),n.children}return _.__c="__cC"+m_++,_.__=e,_.Provider=(_.Consumer=function(n,o){return n.children(o)}).contextType=_,_}v={__e:function(e,_,n,o){for(var r,t,u;_=_.__;)if((r=_.__c)&&(_=r.__v)&&!(1&r.__g)){r.__g|=4;try{if((u=(t=r.constructor)&&t.getDerivedStateFromError)&&r.setState(
t.getDerivedStateFromError(e)),r.componentDidCatch&&(r.componentDidCatch(e,o||{}),u=1),u&&8&r.__g)return void(r.__g|=2)}catch(c){e=c}}throw j=0,e}},h_=0,$_=function(e){
return e!=null&&e.constructor===W},R.prototype.setState=function(e,_){var n=this.__s;n&&n!=this.state||(n=this.__s=U({},this.state)),typeof e=="function"&&(e=e(
U({},n),this.props)),e&&(U(n,e),this.__v&&(_&&this.__k.push(_),Q(this)))},R.prototype.forceUpdate=function(e){this.__v&&(this.__g|=4,e&&this.__h.push(e),Q(this))},
R.prototype.render=O,H=[],j=0,d_=function(e,_){return e.__v.__b-_.__v.__b},L=Symbol(),v_=/(PointerCapture)$|Capture$/i,X=0,K={},m_=0;var U_,w,C_,t_=Object.is,V=0,N_=[],z=[],x=v,P_=x.__r,S_=x.diffed,H_=x.__c,T_=x.unmount;function E(e){var _=U_++;x.__h&&x.__h(w,_,V||e),V=0;var n=w.__H||(w.__H={
__:[],__h:[]});return n.__[_]||(n.__[_]={})}function E_(e){return V=1,z_(F_,e)}function z_(e,_,n){var o,r=E(2);return r.t=e,r.__c||(r.__=[n?n(_):F_(void 0,_),function(t){
var u=(r.__N||r.__)[0],c=r.t(u,t);t_(u,c)||(r.__N=[c,r.__[1]],r.__c.setState({}))}],r.__c=w,w.__f||(w.__f=!0,w.shouldComponentUpdate=(o=w.shouldComponentUpdate,
function(t,u,c){var f=this.__H;if(!f)return!0;var h=!1,s=this.props!=t;if(f.__.some(function(l){l.__N&&(h=!0,t_(l.__[0],l.__N[0])||(s=!0))}),o){var d=o.call(this,
t,u,c);return h?d||s:d}return!h||s}))),r.__}function G_(e,_){var n=E(3);!x.__s&&u_(n.__H,_)&&(n.__P=!0,n.__=e,n.u=_,w.__H.__h.push(n))}function J_(e,_){var n=E(
4);!x.__s&&u_(n.__H,_)&&(n.__P=!1,n.__=e,n.u=_,w.__h.push(n))}function K_(e){return V=5,A_(function(){return{current:e}},[])}function A_(e,_){var n=E(7);return u_(n.__H,_)&&(n.__=e(),n.__H=_),n.__}function Q_(e){var _=w.context[e.__c],n=E(9);return n.c=e,_?(n.__==null&&(n.__=!0,_.sub(w)),_.props.value):e.__}function X_(e){var _=E(10),n=E_();return _.__=e,w.componentDidCatch||(w.componentDidCatch=function(o,r){_.__&&_.__(o,r),n[1](o)}),[n[0],function(){return n[1]()}]}function W_(e){for(var _,n=[],o=function(){try{F(_)}catch(r){e?x.__e(r,{__:(_=_.__P)&&_.__v}):(_.__c=function(){throw r},n.push(_))}};_=z.shift();)o();z=n}function Y_(){
var e;do for(W_(1);e=N_.shift();){var _=e.__H;if(e.__P&&_)try{_.__h.some(F),_.__h.some(o_),_.__h=[]}catch(n){_.__h=[],x.__e(n,e.__v)}}while(z.length)}x.__k=W_,x.
__r=function(e){P_&&P_(e);var _=e.__c,n=_.__H;n&&(w==_?_.__h=[]:(n.__h.some(F),n.__h.some(o_)),n.__h=[],n.__.some(function(o){o.__N&&(o.__=o.__N),o.u=o.__N=void 0})),
w=_,U_=0},x.diffed=function(e){S_&&S_(e);var _=e.__c;_&&_.__H&&(_.__H.__h.length&&D_(N_.push(_)),_.__H.__.some(function(n){n.u&&(n.__H=n.u)})),w=null},x.__c=function(e,_){
_.some(function(n){try{n.__h.some(F),n.__h=n.__h.filter(function(o){return!o.__||o_(o)})}catch(o){n.__h=[function(){throw o}]}}),H_&&H_(e,_)},x.unmount=function(e){
T_&&T_(e);var _,n,o=e.__c;o&&o.__H&&(o.__H.__.some(function(r){try{if(r.__P&&r.__c){if(n===void 0){for(n=e.__;n&&(!n.__c||!n.__c.__P);)n=n.__;n=n&&n.__c}r.__P=n,
D_(z.push(r))}else F(r)}catch(t){_=t}}),o.__H=void 0,_&&x.__e(_,o.__v))};var M_=typeof requestAnimationFrame=="function";function Z_(e){var _=function(){clearTimeout(
n),M_&&cancelAnimationFrame(o),setTimeout(e)},n=setTimeout(_,35),o=M_&&requestAnimationFrame(_)}function D_(e){e!=1&&C_==x.requestAnimationFrame||((C_=x.requestAnimationFrame)||
Z_)(Y_)}function F(e){var _=e.__c;typeof _=="function"&&(e.__c=void 0,_())}function o_(e){e.__c=e.__()}function u_(e,_){return!e||e.length!=_.length||_.some(function(n,o){
return!t_(n,e[o])})}function F_(e,_){return typeof _=="function"?_(e):_}var re=a_.bind(Z);export{V_ as createContext,Z as h,re as html,O_ as render,Q_ as useContext,G_ as useEffect,X_ as useErrorBoundary,J_ as useLayoutEffect,A_ as useMemo,K_ as useRef,
E_ as useState};
