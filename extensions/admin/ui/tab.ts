import type { ClusterView, Level } from '../overview/view.ts'
import { termColors } from './termColors.ts'

/** An icon cannot use the style sheet. These colours show on light and on dark tabs. */
const ICON_COLORS: Readonly<Record<Level, string>> = {
  fine: '#5587ff',
  warning: '#d98e04',
  outage: '#e0301c',
}

/** Sets the title and the icon of the tab, and gives the page the colour of the leader's term. */
export function showInTab(view: ClusterView): void {
  const { cluster, leader, health } = view
  const state = health.headline.split('.')[0]!.toLowerCase()
  const isWorking = leader !== undefined && health.level !== 'outage'
  const title = `${cluster}: ${state}${isWorking ? `, ${health.spareServers} to spare` : ''}`
  if (document.title !== title) {
    document.title = title
    document.querySelector<HTMLLinkElement>('[rel=icon]')!.href = iconOf(health.level)
  }
  document.documentElement.style.setProperty(
    '--accent',
    leader && !view.isStale ? termColors(view)(leader.term) : '',
  )
}

function iconOf(level: Level): string {
  const marbles = level === 'outage' ? 'M10 16h0' : 'M10 16h0M22 16h0'
  const capsule = `<path d="M10 16h12" stroke="${ICON_COLORS[level]}" stroke-width="20"/><path d="${marbles}" stroke="#fff" stroke-width="10"/>`
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32" stroke-linecap="round">${capsule}</svg>`
  return `data:image/svg+xml,${encodeURIComponent(svg)}`
}
