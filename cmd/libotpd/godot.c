/* The library as a GDExtension. The class OtpdNative has a static method for each function of otpd.h that the addon
 * needs. Each takes a handle and a PackedByteArray, and returns an int. */
#include <string.h>

#include "godot.h"
#include "mailbox.h"

enum method { OPEN, STATE, SEND, RECEIVE, INFO, CLOSE };

static struct binding {
    const char *name;
    enum method method;
} bindings[] = {
    {"open", OPEN}, {"state", STATE}, {"send", SEND}, {"receive", RECEIVE}, {"info", INFO}, {"close", CLOSE},
};

static godot_api godot;
static void *library;
static godot_name class_name, size_name;

static godot_name make_name(const char *text) {
    godot_name name = NULL;
    godot.string_name_new_with_latin1_chars(&name, text, true); /* a static name needs no destructor */
    return name;
}

static int64_t to_int(const godot_variant *variant) {
    return *(int64_t *)godot.variant_get_ptr_internal_getter(GODOT_INT)(variant);
}

static int32_t invoke(enum method method, const godot_variant *const *args, int64_t count) {
    if (count != 2 || godot.variant_get_type(args[0]) != GODOT_INT || godot.variant_get_type(args[1]) != GODOT_BYTES) {
        return OTPD_ERR_ARGUMENT;
    }
    if (to_int(args[0]) < 0 || to_int(args[0]) > INT32_MAX) {
        return OTPD_ERR_HANDLE;
    }
    otpd handle = (otpd)to_int(args[0]);

    godot_variant length;
    godot_call_error error = {0};
    godot.variant_call(args[1], &size_name, NULL, 0, &length, &error);
    if (error.code != 0 || to_int(&length) > INT32_MAX) {
        return OTPD_ERR_ARGUMENT;
    }

    int32_t size = (int32_t)to_int(&length);
    void *array = godot.variant_get_ptr_internal_getter(GODOT_BYTES)(args[1]);
    char *bytes = size > 0 ? godot.packed_byte_array_operator_index(array, 0) : NULL;

    switch (method) {
    case OPEN:
        return bytes && memchr(bytes, 0, (size_t)size) ? otpd_open(bytes) : OTPD_ERR_ARGUMENT;
    case STATE:
        return otpd_state(handle);
    case SEND:
        return otpd_send(handle, bytes, size);
    case RECEIVE:
        return otpd_receive(handle, bytes, size);
    case INFO:
        return otpd_info(handle, bytes, size);
    case CLOSE:
        return otpd_close(handle);
    }
    return OTPD_ERR_ARGUMENT;
}

static void on_call(void *binding, void *instance, const godot_variant *const *args, int64_t count,
                    godot_variant *result, godot_call_error *error) {
    (void)instance;
    int64_t value = invoke(((struct binding *)binding)->method, args, count);
    godot.get_variant_from_type_constructor(GODOT_INT)(result, &value);
    error->code = 0;
}

/* Godot requires a destructor even of a class without instances. */
static void on_free(void *data, void *instance) {
    (void)data;
    (void)instance;
}

static void on_initialize(void *data, int32_t level) {
    (void)data;
    if (level != GODOT_LEVEL_SCENE) {
        return;
    }

    class_name = make_name("OtpdNative");
    size_name = make_name("size");
    godot_name parent = make_name("Object");
    godot_class description = {.is_abstract = true, .is_exposed = true, .free_instance = on_free};
    godot.classdb_register_extension_class4(library, &class_name, &parent, &description);

    godot_name empty = NULL;
    godot_property result = {.type = GODOT_INT, .name = &empty, .class_name = &empty, .hint_text = &empty};
    for (size_t i = 0; i < sizeof bindings / sizeof *bindings; i++) {
        godot_name name = make_name(bindings[i].name);
        godot_method method = {
            .name = &name,
            .data = &bindings[i],
            .call = on_call,
            .flags = GODOT_STATIC | GODOT_VARARG, /* so Godot always passes Variants, which can be checked */
            .has_result = true,
            .result = &result,
        };
        godot.classdb_register_extension_class_method(library, &class_name, &method);
    }
}

static void on_deinitialize(void *data, int32_t level) {
    (void)data;
    if (level != GODOT_LEVEL_SCENE) {
        return;
    }

    godot.classdb_unregister_extension_class(library, &class_name);
#ifdef _WIN32
    otpd_drain(MAILBOX_EXIT_WAIT); /* elsewhere exit does it */
#endif
}

#define LOAD(name) (godot.name = (__typeof__(godot.name))lookup(#name))

/* The entry_symbol of otpd.gdextension. */
OTPD_API uint8_t otpd_godot(godot_function (*lookup)(const char *), void *token, godot_initialization *initialization) {
    if (!lookup || !initialization) {
        return false;
    }

    library = token;
    *initialization = (godot_initialization){GODOT_LEVEL_SCENE, NULL, on_initialize, on_deinitialize};
    return LOAD(variant_get_type) && LOAD(variant_call) && LOAD(variant_get_ptr_internal_getter) &&
           LOAD(get_variant_from_type_constructor) && LOAD(packed_byte_array_operator_index) &&
           LOAD(string_name_new_with_latin1_chars) && LOAD(classdb_register_extension_class4) &&
           LOAD(classdb_register_extension_class_method) && LOAD(classdb_unregister_extension_class);
}
