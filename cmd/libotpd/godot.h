/* The part of Godot 4.4's binary interface that godot.c uses. `godot --dump-gdextension-interface` writes all of it,
 * under the names in these comments. */
#ifndef OTPD_GODOT_H
#define OTPD_GODOT_H

#include <stdint.h>

enum { GODOT_INT = 2, GODOT_BYTES = 29 };      /* GDExtensionVariantType */
enum { GODOT_VARARG = 16, GODOT_STATIC = 32 }; /* GDExtensionClassMethodFlags */
enum { GODOT_LEVEL_SCENE = 2 };                /* GDExtensionInitializationLevel */

typedef void (*godot_function)(void);

/* A StringName or a String. NULL is the empty one. */
typedef void *godot_name;

/* Room for a Variant, also in an engine with double precision. */
typedef struct {
    uint64_t opaque[5];
} godot_variant;

/* GDExtensionCallError */
typedef struct {
    int32_t code, argument, expected;
} godot_call_error;

/* GDExtensionInitialization */
typedef struct {
    int32_t level;
    void *data;
    void (*initialize)(void *data, int32_t level);
    void (*deinitialize)(void *data, int32_t level);
} godot_initialization;

/* GDExtensionClassCreationInfo4 */
typedef struct {
    uint8_t is_virtual, is_abstract, is_exposed, is_runtime;
    void *unused_before[13];
    void (*free_instance)(void *data, void *instance);
    void *unused_after[5];
} godot_class;

/* GDExtensionPropertyInfo */
typedef struct {
    int32_t type;
    godot_name *name, *class_name;
    uint32_t hint;
    godot_name *hint_text;
    uint32_t usage;
} godot_property;

/* GDExtensionClassMethodInfo */
typedef struct {
    godot_name *name;
    void *data;
    void (*call)(void *data, void *instance, const godot_variant *const *args, int64_t count, godot_variant *result,
                 godot_call_error *error);
    godot_function typed_call;
    uint32_t flags;
    uint8_t has_result;
    godot_property *result;
    uint32_t result_metadata, argument_count;
    void *arguments, *argument_metadata;
    uint32_t default_count;
    void *defaults;
} godot_method;

typedef void *(*godot_unwrap)(const godot_variant *variant);
typedef void (*godot_wrap)(godot_variant *result, void *value);

/* The engine's functions, under the names by which they are looked up. */
typedef struct {
    int32_t (*variant_get_type)(const godot_variant *variant);
    void (*variant_call)(const godot_variant *variant, const godot_name *method, const godot_variant *const *args,
                         int64_t count, godot_variant *result, godot_call_error *error);
    godot_unwrap (*variant_get_ptr_internal_getter)(int32_t type);
    godot_wrap (*get_variant_from_type_constructor)(int32_t type);
    char *(*packed_byte_array_operator_index)(void *array, int64_t index);
    void (*string_name_new_with_latin1_chars)(godot_name *result, const char *text, uint8_t is_static);
    void (*classdb_register_extension_class4)(void *library, const godot_name *name, const godot_name *parent,
                                              const godot_class *description);
    void (*classdb_register_extension_class_method)(void *library, const godot_name *name, const godot_method *method);
    void (*classdb_unregister_extension_class)(void *library, const godot_name *name);
} godot_api;

#endif
