interface FieldProps {
  readonly label: string
  readonly value: string
  readonly onInput: (value: string) => void
  readonly placeholder?: string
  readonly isMultiline?: boolean
}

/** Keeps browsers from correcting names, keys and values. */
export const VERBATIM = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const

export function Field({ label, onInput, isMultiline, ...rest }: FieldProps) {
  const props = {
    ...VERBATIM,
    ...rest,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) =>
      onInput(event.currentTarget.value),
  }
  return (
    <label>
      {label}
      {isMultiline ? <textarea rows={6} {...props} /> : <input {...props} />}
    </label>
  )
}
