package do_test

// manyClasses returns 350 classes, as many as a large game has. A class needs a named Go type, which reflection cannot make.
func manyClasses() []any {
	type (
		C000 npc
		C001 npc
		C002 npc
		C003 npc
		C004 npc
		C005 npc
		C006 npc
		C007 npc
		C008 npc
		C009 npc
		C010 npc
		C011 npc
		C012 npc
		C013 npc
		C014 npc
		C015 npc
		C016 npc
		C017 npc
		C018 npc
		C019 npc
		C020 npc
		C021 npc
		C022 npc
		C023 npc
		C024 npc
		C025 npc
		C026 npc
		C027 npc
		C028 npc
		C029 npc
		C030 npc
		C031 npc
		C032 npc
		C033 npc
		C034 npc
		C035 npc
		C036 npc
		C037 npc
		C038 npc
		C039 npc
		C040 npc
		C041 npc
		C042 npc
		C043 npc
		C044 npc
		C045 npc
		C046 npc
		C047 npc
		C048 npc
		C049 npc
		C050 npc
		C051 npc
		C052 npc
		C053 npc
		C054 npc
		C055 npc
		C056 npc
		C057 npc
		C058 npc
		C059 npc
		C060 npc
		C061 npc
		C062 npc
		C063 npc
		C064 npc
		C065 npc
		C066 npc
		C067 npc
		C068 npc
		C069 npc
		C070 npc
		C071 npc
		C072 npc
		C073 npc
		C074 npc
		C075 npc
		C076 npc
		C077 npc
		C078 npc
		C079 npc
		C080 npc
		C081 npc
		C082 npc
		C083 npc
		C084 npc
		C085 npc
		C086 npc
		C087 npc
		C088 npc
		C089 npc
		C090 npc
		C091 npc
		C092 npc
		C093 npc
		C094 npc
		C095 npc
		C096 npc
		C097 npc
		C098 npc
		C099 npc
		C100 npc
		C101 npc
		C102 npc
		C103 npc
		C104 npc
		C105 npc
		C106 npc
		C107 npc
		C108 npc
		C109 npc
		C110 npc
		C111 npc
		C112 npc
		C113 npc
		C114 npc
		C115 npc
		C116 npc
		C117 npc
		C118 npc
		C119 npc
		C120 npc
		C121 npc
		C122 npc
		C123 npc
		C124 npc
		C125 npc
		C126 npc
		C127 npc
		C128 npc
		C129 npc
		C130 npc
		C131 npc
		C132 npc
		C133 npc
		C134 npc
		C135 npc
		C136 npc
		C137 npc
		C138 npc
		C139 npc
		C140 npc
		C141 npc
		C142 npc
		C143 npc
		C144 npc
		C145 npc
		C146 npc
		C147 npc
		C148 npc
		C149 npc
		C150 npc
		C151 npc
		C152 npc
		C153 npc
		C154 npc
		C155 npc
		C156 npc
		C157 npc
		C158 npc
		C159 npc
		C160 npc
		C161 npc
		C162 npc
		C163 npc
		C164 npc
		C165 npc
		C166 npc
		C167 npc
		C168 npc
		C169 npc
		C170 npc
		C171 npc
		C172 npc
		C173 npc
		C174 npc
		C175 npc
		C176 npc
		C177 npc
		C178 npc
		C179 npc
		C180 npc
		C181 npc
		C182 npc
		C183 npc
		C184 npc
		C185 npc
		C186 npc
		C187 npc
		C188 npc
		C189 npc
		C190 npc
		C191 npc
		C192 npc
		C193 npc
		C194 npc
		C195 npc
		C196 npc
		C197 npc
		C198 npc
		C199 npc
		C200 npc
		C201 npc
		C202 npc
		C203 npc
		C204 npc
		C205 npc
		C206 npc
		C207 npc
		C208 npc
		C209 npc
		C210 npc
		C211 npc
		C212 npc
		C213 npc
		C214 npc
		C215 npc
		C216 npc
		C217 npc
		C218 npc
		C219 npc
		C220 npc
		C221 npc
		C222 npc
		C223 npc
		C224 npc
		C225 npc
		C226 npc
		C227 npc
		C228 npc
		C229 npc
		C230 npc
		C231 npc
		C232 npc
		C233 npc
		C234 npc
		C235 npc
		C236 npc
		C237 npc
		C238 npc
		C239 npc
		C240 npc
		C241 npc
		C242 npc
		C243 npc
		C244 npc
		C245 npc
		C246 npc
		C247 npc
		C248 npc
		C249 npc
		C250 npc
		C251 npc
		C252 npc
		C253 npc
		C254 npc
		C255 npc
		C256 npc
		C257 npc
		C258 npc
		C259 npc
		C260 npc
		C261 npc
		C262 npc
		C263 npc
		C264 npc
		C265 npc
		C266 npc
		C267 npc
		C268 npc
		C269 npc
		C270 npc
		C271 npc
		C272 npc
		C273 npc
		C274 npc
		C275 npc
		C276 npc
		C277 npc
		C278 npc
		C279 npc
		C280 npc
		C281 npc
		C282 npc
		C283 npc
		C284 npc
		C285 npc
		C286 npc
		C287 npc
		C288 npc
		C289 npc
		C290 npc
		C291 npc
		C292 npc
		C293 npc
		C294 npc
		C295 npc
		C296 npc
		C297 npc
		C298 npc
		C299 npc
		C300 npc
		C301 npc
		C302 npc
		C303 npc
		C304 npc
		C305 npc
		C306 npc
		C307 npc
		C308 npc
		C309 npc
		C310 npc
		C311 npc
		C312 npc
		C313 npc
		C314 npc
		C315 npc
		C316 npc
		C317 npc
		C318 npc
		C319 npc
		C320 npc
		C321 npc
		C322 npc
		C323 npc
		C324 npc
		C325 npc
		C326 npc
		C327 npc
		C328 npc
		C329 npc
		C330 npc
		C331 npc
		C332 npc
		C333 npc
		C334 npc
		C335 npc
		C336 npc
		C337 npc
		C338 npc
		C339 npc
		C340 npc
		C341 npc
		C342 npc
		C343 npc
		C344 npc
		C345 npc
		C346 npc
		C347 npc
		C348 npc
		C349 npc
	)
	return []any{
		new(C000), new(C001), new(C002), new(C003), new(C004), new(C005), new(C006), new(C007), new(C008), new(C009),
		new(C010), new(C011), new(C012), new(C013), new(C014), new(C015), new(C016), new(C017), new(C018), new(C019),
		new(C020), new(C021), new(C022), new(C023), new(C024), new(C025), new(C026), new(C027), new(C028), new(C029),
		new(C030), new(C031), new(C032), new(C033), new(C034), new(C035), new(C036), new(C037), new(C038), new(C039),
		new(C040), new(C041), new(C042), new(C043), new(C044), new(C045), new(C046), new(C047), new(C048), new(C049),
		new(C050), new(C051), new(C052), new(C053), new(C054), new(C055), new(C056), new(C057), new(C058), new(C059),
		new(C060), new(C061), new(C062), new(C063), new(C064), new(C065), new(C066), new(C067), new(C068), new(C069),
		new(C070), new(C071), new(C072), new(C073), new(C074), new(C075), new(C076), new(C077), new(C078), new(C079),
		new(C080), new(C081), new(C082), new(C083), new(C084), new(C085), new(C086), new(C087), new(C088), new(C089),
		new(C090), new(C091), new(C092), new(C093), new(C094), new(C095), new(C096), new(C097), new(C098), new(C099),
		new(C100), new(C101), new(C102), new(C103), new(C104), new(C105), new(C106), new(C107), new(C108), new(C109),
		new(C110), new(C111), new(C112), new(C113), new(C114), new(C115), new(C116), new(C117), new(C118), new(C119),
		new(C120), new(C121), new(C122), new(C123), new(C124), new(C125), new(C126), new(C127), new(C128), new(C129),
		new(C130), new(C131), new(C132), new(C133), new(C134), new(C135), new(C136), new(C137), new(C138), new(C139),
		new(C140), new(C141), new(C142), new(C143), new(C144), new(C145), new(C146), new(C147), new(C148), new(C149),
		new(C150), new(C151), new(C152), new(C153), new(C154), new(C155), new(C156), new(C157), new(C158), new(C159),
		new(C160), new(C161), new(C162), new(C163), new(C164), new(C165), new(C166), new(C167), new(C168), new(C169),
		new(C170), new(C171), new(C172), new(C173), new(C174), new(C175), new(C176), new(C177), new(C178), new(C179),
		new(C180), new(C181), new(C182), new(C183), new(C184), new(C185), new(C186), new(C187), new(C188), new(C189),
		new(C190), new(C191), new(C192), new(C193), new(C194), new(C195), new(C196), new(C197), new(C198), new(C199),
		new(C200), new(C201), new(C202), new(C203), new(C204), new(C205), new(C206), new(C207), new(C208), new(C209),
		new(C210), new(C211), new(C212), new(C213), new(C214), new(C215), new(C216), new(C217), new(C218), new(C219),
		new(C220), new(C221), new(C222), new(C223), new(C224), new(C225), new(C226), new(C227), new(C228), new(C229),
		new(C230), new(C231), new(C232), new(C233), new(C234), new(C235), new(C236), new(C237), new(C238), new(C239),
		new(C240), new(C241), new(C242), new(C243), new(C244), new(C245), new(C246), new(C247), new(C248), new(C249),
		new(C250), new(C251), new(C252), new(C253), new(C254), new(C255), new(C256), new(C257), new(C258), new(C259),
		new(C260), new(C261), new(C262), new(C263), new(C264), new(C265), new(C266), new(C267), new(C268), new(C269),
		new(C270), new(C271), new(C272), new(C273), new(C274), new(C275), new(C276), new(C277), new(C278), new(C279),
		new(C280), new(C281), new(C282), new(C283), new(C284), new(C285), new(C286), new(C287), new(C288), new(C289),
		new(C290), new(C291), new(C292), new(C293), new(C294), new(C295), new(C296), new(C297), new(C298), new(C299),
		new(C300), new(C301), new(C302), new(C303), new(C304), new(C305), new(C306), new(C307), new(C308), new(C309),
		new(C310), new(C311), new(C312), new(C313), new(C314), new(C315), new(C316), new(C317), new(C318), new(C319),
		new(C320), new(C321), new(C322), new(C323), new(C324), new(C325), new(C326), new(C327), new(C328), new(C329),
		new(C330), new(C331), new(C332), new(C333), new(C334), new(C335), new(C336), new(C337), new(C338), new(C339),
		new(C340), new(C341), new(C342), new(C343), new(C344), new(C345), new(C346), new(C347), new(C348), new(C349),
	}
}
