extends SceneTree
## Prints what the engine finds in a scene that otpd has made from a Tiled map.


func _initialize() -> void:
	var map := (load("res://m.tmx.gen.tscn") as PackedScene).instantiate()
	print(map.get_meta("tile_size"), " ", map.get_meta("walls"))

	for layer: Node2D in map.get_children():
		print("%s: z %d, opacity %s" % [layer.name, layer.z_index, layer.modulate.a])
		if layer is TileMapLayer:
			_print_cells(layer as TileMapLayer)
		for sprite: Sprite2D in layer.get_children():
			print(sprite.texture.resource_path, " ", sprite.region_rect, " ", sprite.transform * sprite.get_rect())

	map.free()
	quit()


func _print_cells(layer: TileMapLayer) -> void:
	for cell in layer.get_used_cells():
		var atlas: TileSetAtlasSource = layer.tile_set.get_source(layer.get_cell_source_id(cell))
		var flips := [layer.is_cell_flipped_h(cell), layer.is_cell_flipped_v(cell), layer.is_cell_transposed(cell)]
		print(cell, " ", atlas.get_tile_texture_region(layer.get_cell_atlas_coords(cell)), " ", flips)
