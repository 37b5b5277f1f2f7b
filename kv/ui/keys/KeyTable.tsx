import { Fragment, type ComponentChildren } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../extensions/admin/overview/view/format.ts'
import { formatSeconds, formatValue, previewOf } from './format.ts'
import { KeyName } from './KeyName.tsx'
import { secondsLeft, type Item, type Listing } from './listing.ts'

interface KeyTableProps {
  readonly listing: Listing
  readonly now: number
  readonly actsOn: (item: Item) => ComponentChildren
}

/** The keys. A row opens in place, with the whole value. */
export function KeyTable({ listing: { items, prefix }, now, actsOn }: KeyTableProps) {
  const [opened, open] = useState('')
  return (
    <table class="rows key-rows" onKeyDown={({ key }) => key === 'Escape' && open('')}>
      <thead>
        <tr>
          <th>Key</th>
          <th>Value</th>
          <th class="wide-only">Version</th>
          <th class="wide-only">Time left</th>
        </tr>
      </thead>
      <tbody>
        {items.map((item) => {
          const isOpen = item.key === opened
          const left = secondsLeft(item, now)
          return (
            <Fragment key={item.key}>
              <tr class="opens" onClick={() => open(isOpen ? '' : item.key)}>
                <td>
                  <button aria-expanded={isOpen}>
                    <KeyName name={item.key} prefix={prefix} />
                  </button>
                </td>
                <td>{!isOpen && <code class="cut">{previewOf(item)}</code>}</td>
                <td class="wide-only">{formatCount(item.version)}</td>
                <td class="wide-only">{left && formatSeconds(left)}</td>
              </tr>
              {isOpen && <Value item={item}>{actsOn(item)}</Value>}
            </Fragment>
          )
        })}
      </tbody>
    </table>
  )
}

function Value({ item, children }: { readonly item: Item; readonly children: ComponentChildren }) {
  const shown = useRef<HTMLPreElement>(null)
  const [copied, setCopied] = useState<Item | undefined>(undefined)
  const text = useMemo(() => formatValue(item), [item])
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(item.value)
      setCopied(item)
    } catch {
      // Pages without TLS have no clipboard, so the visitor copies the selection.
      getSelection()?.selectAllChildren(shown.current!)
    }
  }
  return (
    <tr class="card">
      <td>
        <pre ref={shown}>{text}</pre>
        <div class="buttons">
          {children}
          <button class="button" onClick={() => void copy()}>
            {copied === item ? 'Copied' : 'Copy'}
          </button>
        </div>
      </td>
    </tr>
  )
}
