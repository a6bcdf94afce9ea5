// Links from panels to related dashboards and the console, and from each dashboard to all others.
import { BOARDS, type BoardUid } from './board.ts'
import type { DashboardLink, Link } from './grafana/model.ts'

/** Links keep the time range, the cluster and the broker selection. */
const KEPT = [
  '${__url_time_range}',
  ...['datasource', 'job', 'cluster', 'namespace', 'instance'].map(name => `\${${name}:queryparam}`)
].join('&')

/** A panel link to another dashboard. */
export function to(uid: BoardUid, variables = ''): readonly Link[] {
  const more = variables === '' ? '' : `&${variables}`
  return [{ title: BOARDS[uid], url: `/d/${uid}?${KEPT}${more}`, targetBlank: false }]
}

/** A link at the top of a dashboard, with the fields that most share. */
function topLink(link: Pick<DashboardLink, 'title' | 'tooltip' | 'url'> & Partial<DashboardLink>): DashboardLink {
  const { title, tooltip, url, ...rest } = link
  const kept = { includeVars: true, keepTime: true, targetBlank: false }
  return { title, type: 'link', icon: 'dashboard', tooltip, url, tags: [], asDropdown: false, ...kept, ...rest }
}

/** The links at the top of a dashboard to all other dashboards. */
export function navigation(from: BoardUid): readonly DashboardLink[] {
  const others = Object.entries(BOARDS).filter(([uid]) => uid !== from)
  return others.map(([uid, title]) =>
    topLink({ title: title.replace('StreamBus ', ''), tooltip: title, url: `/d/${uid}` })
  )
}

/** The tag of every dashboard. */
export const TAG = 'streambus'

/** A menu of the other dashboards. Unlike `navigation`, it takes one button and lists only the installed ones. */
export const MENU = topLink({
  title: 'More dashboards',
  tooltip: '',
  url: '',
  type: 'dashboards',
  tags: [TAG],
  asDropdown: true
})

/** A panel link to the console, for a dashboard that has the variable `console`. */
export const CONSOLE: Link = { title: 'Console', url: '${console:raw}', targetBlank: true }

/** The same link at the top of the dashboard. */
export const CONSOLE_BUTTON = topLink({
  ...CONSOLE,
  tooltip: 'The evidence and next step of each incident',
  icon: 'external link',
  includeVars: false,
  keepTime: false
})
