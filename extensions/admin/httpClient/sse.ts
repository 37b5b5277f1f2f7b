/** Response header with the milliseconds between two keep-alives. */
export const KEEP_ALIVE_HEADER = 'rxraft-keep-alive'

/** One server-sent event. Fields that it lacks are empty. */
export interface ServerSentEvent {
  readonly event: string
  readonly id: string
  readonly data: string
}

/** Parses the body of a response into server-sent events. An event may have an id and no data. */
export async function* parseEvents(
  body: AsyncIterable<Uint8Array>,
): AsyncGenerator<ServerSentEvent, void> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of body) {
    const blocks = (rest + decoder.decode(chunk, { stream: true })).split('\n\n')
    rest = blocks.pop()!
    for (const block of blocks) {
      const lines = block.split('\n')
      yield {
        event: fieldOf(lines, 'event'),
        id: fieldOf(lines, 'id'),
        data: fieldOf(lines, 'data'),
      }
    }
  }
}

function fieldOf(lines: readonly string[], name: string): string {
  const line = lines.find((it) => it.startsWith(`${name}: `))
  return line === undefined ? '' : line.slice(name.length + 2)
}
