import { EMPTY, filter, fromEvent, map, merge, type Observable } from 'rxjs'

interface Page extends Partial<EventTarget> {
  readonly document?: Partial<EventTarget> & { readonly hidden?: boolean }
  readonly navigator?: { readonly onLine?: boolean }
}

export type PageEvent = 'online' | 'offline' | 'visibilitychange'

const page = globalThis as Page

const eventsOf = (target: Partial<EventTarget> | undefined, type: PageEvent) =>
  target?.addEventListener ? fromEvent(target as EventTarget, type).pipe(map(() => type)) : EMPTY

/** Emits when the network may have changed, or a tab becomes visible. Outside a browser, it emits nothing. */
export const pageEvents = (): Observable<PageEvent> =>
  merge(
    eventsOf(page, 'online'),
    eventsOf(page, 'offline'),
    eventsOf(page.document, 'visibilitychange').pipe(filter(() => !page.document?.hidden)),
  )

export const isDeviceOffline = (): boolean => page.navigator?.onLine === false
