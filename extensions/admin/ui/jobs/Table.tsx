import type { ComponentChildren } from 'preact'
import { printable } from '../../printable.ts'
import type { Column } from '../../coordination/columns.ts'

interface TableProps<T> {
  readonly columns: readonly Column<T>[]
  readonly class: string
  readonly children: ComponentChildren
}

export const Table = <T,>({ columns, children, ...props }: TableProps<T>) => (
  <table class={`rows ${props.class}`}>
    <thead>
      <tr>
        {columns.map(([heading]) => (
          <th>{heading}</th>
        ))}
      </tr>
    </thead>
    <tbody>{children}</tbody>
  </table>
)

export const cellsOf = <T,>(columns: readonly Column<T>[], row: T, now = 0) =>
  columns.map(([, cell]) => <td>{printable(cell(row, now), '\n')}</td>)
