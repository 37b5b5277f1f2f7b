// How a log line names a command, and an error of the code that got it. The message of such an error can quote the command.

const NAME = /^[\w$.-]{1,60}$/
const FRAME = /^\s+at (?:async )?(.*:\d+:\d+\)?)$/gm
const OF_LIBRARY = /node_modules|\bnode:/

const nameIn = (value: unknown, field: string): string | undefined => {
  const name = (value as Record<string, unknown> | undefined)?.[field]
  return typeof name === 'string' && NAME.test(name) ? name : undefined
}

/** Only its type, also within `[part, command]`. */
export function describeCommand(command: unknown): string {
  const type = nameIn(Array.isArray(command) ? command[1] : command, 'type')
  return type === undefined ? 'a command without a type' : `the command "${type}"`
}

const QUOTABLE = new WeakSet<object>()

/** Marks an error of rxraft whose message has only the names of types and parts. */
export function quotable<E extends Error>(error: E): E {
  QUOTABLE.add(error)
  return error
}

/** Its class, its code, and the line of the application that has thrown it. */
export function describeThrown(thrown: unknown): string {
  try {
    const { message, stack } = Object(thrown) as Partial<Error>
    if (typeof message !== 'string') return `a value of the type ${typeof thrown}`
    if (QUOTABLE.has(thrown as object)) return String(thrown)
    const kind = [nameIn(thrown, 'name') ?? 'an error', nameIn(thrown, 'code')]
    const place = typeof stack === 'string' ? placeIn(stack, message) : undefined
    return [...kind, place && `in ${place}`].filter(Boolean).join(' ')
  } catch {
    return 'an error'
  }
}

/** A message can have lines that look like those of a stack. */
function placeIn(stack: string, message: string): string | undefined {
  const start = stack.indexOf(message)
  if (start < 0) return undefined
  return [...stack.slice(start + message.length).matchAll(FRAME)]
    .map(([, frame]) => frame!)
    .find((frame) => !OF_LIBRARY.test(frame))
}
