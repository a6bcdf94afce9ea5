// Rewrites alert rules and Alertmanager routes so that they run 60 times as fast in tests.
import { parse, stringify } from 'yaml'
import { mapDurations, parseDuration } from '../../../../tools/promql/index.ts'

/** Every duration in the shipped files is divided by this factor, so a minute becomes a second. */
const COMPRESSION = 60

interface RuleFile {
  readonly groups: readonly {
    readonly name: string
    readonly rules: readonly { readonly expr: string; readonly for?: string }[]
  }[]
}

/**
 * A rule file of Prometheus whose windows, offsets and `for` pass 60 times as fast, evaluated every second. Thresholds
 * and numbers, also those that mean seconds, stay as they are.
 */
export function compressRules(text: string): string {
  const { groups } = parse(text) as RuleFile
  return stringify({
    groups: groups.map(group => ({ ...group, interval: '1s', rules: group.rules.map(rule => compressRule(rule)) }))
  })
}

function compressRule<R extends { readonly expr: string; readonly for?: string }>(rule: R): R {
  const waits = Object.entries(rule).filter(([key]) => key === 'for' || key === 'keep_firing_for')
  const shorter = Object.fromEntries(waits.map(([key, wait]) => [key, compressDuration(wait)]))
  return { ...rule, ...shorter, expr: compressExpression(rule.expr) }
}

/** Changes only the durations in the expression. */
export function compressExpression(expr: string): string {
  return mapDurations(expr, compressDuration)
}

/** '1h30m' → '90000ms'. */
export function compressDuration(text: string): string {
  return `${Math.round(parseDuration(text) / COMPRESSION)}ms`
}

interface Route {
  readonly routes?: readonly Route[]
}

interface AlertmanagerFile {
  readonly global: object
  readonly route: Route
  readonly receivers: readonly { readonly name: string }[]
  readonly inhibit_rules: readonly object[]
}

/**
 * Keeps the routes and inhibitions of an Alertmanager configuration, with their waits divided by 60. Every receiver
 * becomes a webhook at `${webhookUrl}/<receiver name>` that also receives resolved alerts.
 */
export function compressAlertmanager(text: string, webhookUrl: string): string {
  const { route, receivers, inhibit_rules } = parse(text) as AlertmanagerFile
  return stringify({
    route: compressRoute(route),
    receivers: receivers.map(({ name }) => ({
      name,
      webhook_configs: [{ url: `${webhookUrl}/${name}`, send_resolved: true }]
    })),
    inhibit_rules
  })
}

function compressRoute(route: Route): Route {
  const entries = Object.entries(route).map(([key, value]): [string, unknown] =>
    /^group_wait$|_interval$/.test(key) ? [key, compressDuration(String(value))] : [key, value]
  )
  const { routes } = route
  return { ...Object.fromEntries(entries), ...(routes === undefined ? {} : { routes: routes.map(compressRoute) }) }
}
