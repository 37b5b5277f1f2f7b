/** A server refuses a request, and the others would, too. */
export class Refused extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message)
  }
}

/** The error of a response, with the message that the server gives. */
export async function refusedBy(response: Response): Promise<Refused> {
  const text = await response.text()
  return new Refused(response.status, messageIn(text) ?? response.statusText)
}

function messageIn(text: string): string | undefined {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown }
    return typeof message === 'string' ? message : undefined
  } catch {
    return undefined
  }
}
