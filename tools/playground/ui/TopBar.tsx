import { useState } from 'preact/hooks'
import { resize } from '../model/edits.ts'
import { hashOf } from '../model/link.ts'
import type { Playground } from './usePlayground.ts'

/** The address of the manual, which the build fills in. */
declare const MANUAL: string

export function TopBar({ playground, test }: { playground: Playground; test: string }) {
  const { scenario, at, edit } = playground
  return (
    <header class="top content">
      <svg class="mark" width="42" height="14" viewBox="0 0 42 14" aria-hidden="true">
        <path d="M7 7h14" stroke-width="5" />
        <circle cx="7" cy="7" r="5.6" />
        <circle cx="21" cy="7" r="5.6" />
        <circle fill="none" cx="35" cy="7" r="5.6" />
      </svg>
      <span class="name">rxraft playground</span>
      <a class="tab manual" href={MANUAL}>
        Manual
      </a>
      <div class="sizes">
        {([3, 5] as const).map((size) => (
          <button
            class="tab"
            aria-pressed={size === scenario.size}
            onClick={() => size !== scenario.size && edit(resize(size))}
          >
            {size} servers
          </button>
        ))}
      </div>
      <Copy
        kind="button"
        label="Copy link"
        text={new URL(hashOf(scenario, at), location.href).href}
      />
      <Copy kind="button primary" label="Copy as a test" text={test} />
    </header>
  )
}

function Copy({ kind, label, text }: { kind: string; label: string; text: string }) {
  const [copied, setCopied] = useState<string>()
  const [isRefused, setRefused] = useState(false)
  const isCopied = copied === text
  const copy = async () => {
    await navigator.clipboard.writeText(text)
    setCopied(text)
  }
  return (
    <>
      <button
        class={`copy ${kind}`}
        aria-label={label}
        onClick={() => void copy().catch(() => setRefused(true))}
        onBlur={() => setCopied(undefined)}
      >
        <span class={isCopied ? 'unseen' : ''}>{label}</span>
        <span>{isCopied && 'Copied'}</span>
      </button>
      <span class="spoken" role="status">
        {isCopied && 'Copied to the clipboard'}
      </span>
      {isRefused && (
        <dialog ref={open} aria-label={label} onClose={() => setRefused(false)}>
          <form method="dialog">
            <p>The browser keeps this page from the clipboard. Copy the text by hand:</p>
            <textarea readOnly aria-label="Text to copy" rows={10} value={text} />
            <button class="button">Close</button>
          </form>
        </dialog>
      )}
    </>
  )
}

function open(dialog: HTMLDialogElement | null): void {
  dialog?.showModal()
  dialog?.querySelector('textarea')?.select()
}
