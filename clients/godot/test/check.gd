extends SceneTree
## Loads every script and scene of the project. Godot prints what is wrong with them.


func _initialize() -> void:
	_load_all("res://")
	quit()


func _load_all(folder: String) -> void:
	for file in DirAccess.get_files_at(folder):
		if file.get_extension() in ["gd", "tscn"]:
			load(folder.path_join(file))
	for inner in DirAccess.get_directories_at(folder):
		_load_all(folder.path_join(inner))
