import { useState } from 'preact/hooks'
import { printable } from '../../../extensions/admin/printable.ts'
import { Field } from '../../../extensions/admin/ui/acts/Field.tsx'
import { Question } from '../../../extensions/admin/ui/acts/Question.tsx'
import { requestJson } from '../../../extensions/admin/ui/acts/requests.ts'
import { Refused } from '../../../extensions/admin/ui/connection/refused.ts'
import type { Connection } from '../../../extensions/admin/ui/types.ts'
import { secondsLeft, type Item } from './listing.ts'
import { wordsOf } from './words.ts'

interface KeyQuestionProps {
  readonly connection: Connection
  readonly prefix: string
  /** The key as the visitor saw it. `undefined` for a new key. */
  readonly item: Item | undefined
  readonly onClose: () => void
}

/** The shown command reads a longer value from standard input. */
const MAX_COMMAND_VALUE = 60

export function WriteKey({ connection, prefix, item, onClose }: KeyQuestionProps) {
  const [key, setKey] = useState(item?.key ?? prefix)
  const [value, setValue] = useState(item?.value ?? '')
  const [typed, setTyped] = useState(String((item && secondsLeft(item, Date.now())) ?? ''))
  const ttl = typed.trim()
  const isBinary = item?.encoding === 'base64'
  const shown = isBinary || value.length > MAX_COMMAND_VALUE ? '-' : value
  const query = ttl && `?${new URLSearchParams({ ttl })}`
  return (
    <Question
      headline={item ? `Change ${printable(key)}?` : 'Write a key?'}
      cost={
        item
          ? [
              { strong: 'The present value is lost.' },
              ' If the key has changed meanwhile, nothing is written.',
            ]
          : [{ strong: 'All clients see it at once.' }, ' If the key exists, nothing is written.']
      }
      command={wordsOf(
        'put',
        [key || 'KEY', shown],
        [...flagsFor(item), ...(ttl ? ['--ttl', ttl] : [])],
      )}
      no={item ? 'Keep the value' : 'Not now'}
      yes={item ? 'Change the value' : 'Write the key'}
      isReady={key !== ''}
      act={async () =>
        write(connection, pathOf(key) + query, item, { method: 'PUT', body: bodyOf(value, item) })
      }
      onClose={onClose}
    >
      {!item && <Field label="Key" value={key} onInput={setKey} />}
      <Field
        label={isBinary ? 'Value, in base64' : 'Value'}
        value={value}
        onInput={setValue}
        isMultiline
      />
      <Field
        label="Seconds until it expires"
        placeholder="never"
        value={typed}
        onInput={setTyped}
      />
    </Question>
  )
}

export const DeleteKey = ({
  connection,
  item,
  onClose,
}: KeyQuestionProps & { readonly item: Item }) => (
  <Question
    headline={`Delete ${printable(item.key)}?`}
    cost={[{ strong: 'Its value is lost.' }, ' If the key has changed meanwhile, it stays.']}
    command={wordsOf('delete', [item.key], flagsFor(item))}
    no="Keep the key"
    yes="Delete the key"
    isDangerous
    act={async () => write(connection, pathOf(item.key), item, { method: 'DELETE' })}
    onClose={onClose}
  />
)

const flagsFor = (item: Item | undefined): string[] =>
  item ? ['--if-version', String(item.version)] : ['--if-absent']

function pathOf(key: string): string {
  if (/^\.\.?$/.test(key))
    throw new Error(`Browsers cannot send the key "${key}": use the command.`)
  return `/kv/${encodeURIComponent(key)}`
}

function bodyOf(value: string, item: Item | undefined): BodyInit {
  if (item?.encoding !== 'base64') {
    // A text area turns each CRLF into LF.
    const hadCrlf = value !== item?.value && item?.value.includes('\r\n')
    return hadCrlf ? value.replace(/\r?\n/g, '\r\n') : value
  }
  try {
    return Uint8Array.from(atob(value), (byte) => byte.charCodeAt(0))
  } catch {
    throw new Error('The value is not base64: expected letters, digits, + and /.')
  }
}

/** Writes only if the key is still as the visitor saw it. */
async function write(
  connection: Connection,
  path: string,
  item: Item | undefined,
  init: RequestInit,
): Promise<void> {
  const headers = item ? { 'if-match': `"${item.version}"` } : { 'if-none-match': '*' }
  try {
    await requestJson(connection, path, { ...init, headers })
  } catch (cause) {
    if (!(cause instanceof Refused && cause.status === 412)) throw cause
    const found = item ? 'has changed meanwhile' : 'exists already'
    throw new Error(`The key ${found}, and stays as it is. Look at it in the list.`, { cause })
  }
}
