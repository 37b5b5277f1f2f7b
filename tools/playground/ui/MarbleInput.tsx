import { useLayoutEffect, useRef } from 'preact/hooks'

interface MarbleInputProps {
  readonly text: string
  readonly isInvalid: boolean
  /** A new field takes the focus, with the caret in this column. */
  readonly start: number | undefined
  readonly onType: (text: string) => void
  readonly onFocus: () => void
  readonly onBlur: () => void
}

/** A text field with a character in each column. The dashes are drawn lighter, behind it. */
export function MarbleInput({ text, isInvalid, start, onType, onFocus, onBlur }: MarbleInputProps) {
  const input = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (start === undefined) return
    input.current!.focus({ preventScroll: true })
    input.current!.setSelectionRange(start, start)
  }, [])
  return (
    <span class="field" style={{ '--characters': text.length }}>
      <span class="echo" aria-hidden="true">
        {text.split(/(-+)/).map((part, i) => (i % 2 === 0 ? <b>{part}</b> : part))}
      </span>
      <input
        ref={input}
        value={text}
        maxLength={1000}
        aria-invalid={isInvalid}
        aria-describedby="syntax"
        autocomplete="off"
        autocapitalize="off"
        autocorrect="off"
        spellcheck={false}
        onBeforeInput={overwriteDash}
        onInput={({ currentTarget }) => onType(currentTarget.value)}
        onFocus={onFocus}
        onBlur={onBlur}
      />
    </span>
  )
}

/** A typed marble takes the place of a dash, so that later marbles keep their time. */
function overwriteDash({ currentTarget, inputType, data }: InputEvent): void {
  const input = currentTarget as HTMLInputElement
  const at = input.selectionStart!
  const isMarble = inputType === 'insertText' && /^[^\s-]$/.test(data ?? '')
  if (isMarble && at === input.selectionEnd && input.value[at] === '-') {
    input.setSelectionRange(at, at + 1)
  }
}
