/** Maximum length of a name that rights apply to, such as a key or a queue, in bytes of UTF-8. */
export const MAX_NAME_BYTES = 1024
