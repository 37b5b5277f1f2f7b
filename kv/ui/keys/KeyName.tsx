import { printable } from '../../../extensions/admin/printable.ts'

/** A key, with the part after the searched prefix in strong type. */
export const KeyName = ({ name, prefix }: { readonly name: string; readonly prefix: string }) => (
  <code class="key-name cut" title={name}>
    {printable(prefix)}
    <strong>{printable(name.slice(prefix.length))}</strong>
  </code>
)
