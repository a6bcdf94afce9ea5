// Links from panels to related dashboards, and from each dashboard to all others.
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

/** The links at the top of a dashboard to all other dashboards. */
export function navigation(from: BoardUid): readonly DashboardLink[] {
  const others = Object.entries(BOARDS).filter(([uid]) => uid !== from)
  return others.map(([uid, title]) => ({
    title: title.replace('StreamBus ', ''),
    type: 'link',
    icon: 'dashboard',
    tooltip: title,
    url: `/d/${uid}`,
    tags: [],
    asDropdown: false,
    includeVars: true,
    keepTime: true,
    targetBlank: false
  }))
}
