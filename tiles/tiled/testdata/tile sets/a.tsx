<?xml version="1.0" encoding="UTF-8"?>
<tileset version="1.8" tiledversion="1.8.2" name="tiles" tilewidth="16" tileheight="16" tilecount="112" columns="16">
 <image source="tiles #1.png" width="256" height="112"/>
 <tile id="0">
  <properties>
   <property name="collides" type="bool" value="false"/>
   <property name="cost" type="int" value="3"/>
  </properties>
 </tile>
 <tile id="7">
  <properties>
   <property name="collides" type="bool" value="true"/>
   <property name="cost" type="int" value="3"/>
  </properties>
 </tile>
 <tile id="8">
  <objectgroup>
   <object id="1" x="2" y="2" width="9" height="9"/>
  </objectgroup>
 </tile>
</tileset>
