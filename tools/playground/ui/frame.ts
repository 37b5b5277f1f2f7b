// The home page of the site shows the playground in a frame.

const frame = frameElement as HTMLElement | null

export const isFramed = frame !== null

/** Keeps the frame as high as the page in it, so that only the outer page scrolls. */
export function fitFrame(page: HTMLElement): void {
  if (frame === null) return
  document.documentElement.classList.add('framed')
  new ResizeObserver(() => (frame.style.height = `${page.offsetHeight}px`)).observe(page)
}
