<?xml version="1.0" encoding="UTF-8"?>
<tileset version="1.8" tiledversion="1.8.2" name="houses" tilewidth="48" tileheight="48" tilecount="4" columns="0">
 <tile id="0">
  <properties>
   <property name="collides" type="bool" value="true"/>
  </properties>
  <image width="48" height="32" source="house.png"/>
 </tile>
 <tile id="3">
  <image width="16" height="48" source="tall tree.png"/>
  <objectgroup>
   <object id="1" x="2" y="34" width="12" height="14"/>
  </objectgroup>
 </tile>
 <tile id="7">
  <properties>
   <property name="collides" type="bool" value="true"/>
  </properties>
  <image width="16" height="16" source="rock.png"/>
 </tile>
 <tile id="20" type="flower">
  <image width="8" height="8" source="flower.png"/>
 </tile>
</tileset>
