// Package scaffold writes a new game from a template, for otpd new.
//
// A template is a folder in templates. Its files are copied over those of templates/_common, and "mygame" in them becomes the game's name.
// Its Go files are a package of this module, so they are compiled, linted and tested here.
// Imports of its own packages get the path of the game's module.
//
// The files template_test.go and the folders testdata are not copied, and neither is template.yaml:
//
//	about: one line for the list of templates
//	base: world                # optional: start from the files of another template,
//	without: [page/main.js]    # except for these files and folders
//	borrow:                    # optional: add some files and folders of a third template,
//	  from: phaser
//	  files: [game.go, web/public]
//	  replace: {web/public: godot}  # with these changes to their paths and to their Go and JavaScript
package scaffold
