/** Returns the text of what can prove a user. Larger numbers are rounded, so two users could share one. */
export const asUserId = (id: unknown): string | undefined =>
  typeof id === 'string' || typeof id === 'bigint' || Number.isSafeInteger(id)
    ? String(id) || undefined
    : undefined
