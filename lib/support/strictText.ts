/** Decodes a text file, which must be UTF-8. Drops a byte order mark. `name` is the file, for the error. */
export const decodeText = (bytes: Uint8Array, name: string): string => decoderFor(name)(bytes, true)

/** Like `decodeText`, for a file that can be longer than any string. */
export async function* decodeTextChunks(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
): AsyncGenerator<string> {
  const decode = decoderFor(name)
  for await (const bytes of chunks) yield decode(bytes, false)
  yield decode(new Uint8Array(), true)
}

function decoderFor(name: string): (bytes: Uint8Array, isLast: boolean) => string {
  const decoder = new TextDecoder('utf-8', { fatal: true })
  const refusal = (): Error =>
    new Error(
      `${name} is not UTF-8 text: save it as UTF-8 in your editor, or with '-Encoding utf8' in PowerShell`,
    )
  return (bytes, isLast) => {
    // UTF-16 without a byte order mark would decode, with a zero beside each letter.
    if (bytes.includes(0)) throw refusal()
    try {
      return decoder.decode(bytes, { stream: !isLast })
    } catch {
      throw refusal()
    }
  }
}
