/**
 * The message of anything that was thrown: never empty, and never `[object Object]`. Joins the messages of an `AggregateError`, such
 * as those for all addresses of a host, and names each once.
 */
export function messageOf(thrown: unknown): string {
  try {
    return read(thrown)
  } catch {
    // Getters, proxies and cycles can throw.
    return 'unknown error'
  }
}

function read(thrown: unknown): string {
  if (typeof thrown === 'string') return thrown === '' ? 'unknown error' : thrown
  if (typeof thrown !== 'object' || thrown === null) return String(thrown)
  const { message, errors, code, name } = thrown as Partial<Record<string, unknown>>
  if (isText(message)) return message
  const all = Array.isArray(errors) ? new Set(errors.map(read)) : []
  return [...all].join('; ') || [code, name].find(isText) || 'unknown error'
}

const isText = (value: unknown): value is string => typeof value === 'string' && value.trim() !== ''
