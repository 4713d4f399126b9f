<tileset name="houses" tilewidth="48" tileheight="48" tilecount="4" columns="0">
 <tile id="0" x="0" y="0" width="48" height="32">
  <image source="atlas.png" width="64" height="56"/>
  <properties><property name="collides" type="bool" value="true"/></properties>
 </tile>
 <tile id="3" x="48" y="8" width="16" height="48">
  <image source="atlas.png" width="64" height="56"/>
  <objectgroup><object id="1" x="2" y="34" width="12" height="14"/></objectgroup>
 </tile>
 <tile id="7" x="8" y="40" width="16" height="16">
  <image source="atlas.png" width="64" height="56"/>
  <properties><property name="collides" type="bool" value="true"/></properties>
 </tile>
 <tile id="20" type="flower" x="32" y="40" width="8" height="8">
  <image source="atlas.png" width="64" height="56"/>
 </tile>
</tileset>
