// Turns an announcement into the HTTP requests that each type of destination expects.
import { createHmac } from 'node:crypto'
import { formatDuration } from '@streambus/base/format'
import type { Destination } from '../config/destinations.ts'
import { type Content, clipped, isoTime } from './content.ts'
import { type Announcement, formerLabelsOf, type Labels, latestOf, type Stage, stageOf, updateOf } from './ledger.ts'
import { runbookOf } from './runbook-names.ts'
import type { HttpRequest } from './send-http.ts'

/** Alertmanager resolves an open alert if it is not repeated within this time. */
const ALERT_LIFETIME_MS = 300_000
/** The length limits of a message's parts. Together with the footer, they stay within Discord's 2,000 characters. */
const SLACK_LENGTHS = { title: 200, evidence: 500, consequences: 250, next: 400, changedBefore: 250 }
/** A longer footer takes its excess from the evidence. */
const FOOTER_LENGTH = 300
/** A Slack block may have 3,000 characters. */
const BLOCK_LENGTH_FACTOR = 1.5
const ZERO_WIDTH_SPACE = '\u200b'

export interface Message {
  /** A destination that has missed the opening gets any later revision as `opened`. */
  readonly type: Stage | 'updated' | 'test'
  readonly announcement: Announcement
}

export interface Sender {
  readonly clusterId: string
  /** Without a trailing slash. Null if there is no console. */
  readonly consoleUrl: string | null
  readonly nowMs: number
}

/** The requests must be sent in order, and can be repeated. Only Alertmanager takes several messages at once. */
export function requestsOf(destination: Destination, messages: readonly Message[], sender: Sender): HttpRequest[] {
  const { type, url, authorization, keys } = destination
  const credentials = authorization === null ? {} : { Authorization: authorization }
  const post = (body: string, headers = {}): HttpRequest => ({
    url,
    body,
    headers: { ...credentials, ...headers, 'Content-Type': 'application/json' }
  })
  switch (type) {
    case 'heartbeat':
      return [{ url, body: null, headers: credentials }]
    case 'slack':
      return messages.map(each => post(JSON.stringify(slackMessage(each, sender))))
    case 'pagerduty':
      return messages
        .flatMap(each => pagerDutyEvents(each, sender))
        .map(event => post(JSON.stringify({ routing_key: keys[0], ...event })))
    case 'alertmanager':
      return [post(JSON.stringify(messages.flatMap(each => alertsOf(each, sender))))]
    case 'webhook':
      return messages.map(each => {
        const body = JSON.stringify(webhookEvent(each, sender))
        return post(body, signatureHeaders(keys, webhookIdOf(each.announcement), sender.nowMs, body))
      })
  }
}

function webhookIdOf(announcement: Announcement): string {
  const stage = stageOf(announcement)
  const update = updateOf(announcement)
  return `msg_${announcement.id}_${stage === 'closed' || update === null ? stage : `updated_${update}`}`
}

function linkOf({ type }: Message, { consoleUrl }: Sender): string | null {
  return consoleUrl && `${consoleUrl}/#/${type === 'closed' ? 'history?kind=incident' : ''}`
}

/** Every admin port serves the runbooks, without a login. */
function runbookLinkOf({ type, announcement }: Message, { consoleUrl }: Sender): string | null {
  if (consoleUrl === null || type === 'closed') return null
  return `${consoleUrl}/runbooks/${runbookOf(latestOf(announcement).content.cause)}`
}

function namedLinksOf(message: Message, sender: Sender): { href: string; text: string }[] {
  const links = { 'Open the console': linkOf(message, sender), Runbook: runbookLinkOf(message, sender) }
  return Object.entries(links).flatMap(([text, href]) => (href === null ? [] : [{ href, text }]))
}

/**
 * Slack links a bare domain even in a code span, unless the block is verbatim. Discord and Mattermost ignore the blocks
 * and show `text`, in which domains are broken up.
 */
function slackMessage(message: Message, sender: Sender): object {
  const block = { type: 'mrkdwn', verbatim: true, text: slackText(message, sender, { isBlock: true }) }
  const text = slackText(message, sender, { isBlock: false })
  return { text, blocks: [{ type: 'section', text: block }], unfurl_links: false }
}

/** Text that clients may have chosen is put in code spans, where no markup applies. */
function slackText(message: Message, sender: Sender, { isBlock }: { readonly isBlock: boolean }): string {
  const { type, announcement } = message
  const { content } = latestOf(announcement)
  const links = namedLinksOf(message, sender).map(({ href, text }) => `<${href}|${text}>`)
  const footer = [`${content.cause} in cluster \`${sender.clusterId}\``, ...links].join(' · ')
  const lengths = { ...SLACK_LENGTHS, evidence: SLACK_LENGTHS.evidence - Math.max(0, footer.length - FOOTER_LENGTH) }
  const part = (name: keyof typeof SLACK_LENGTHS, heading = ''): string[] => {
    const escaped = slackEscaped([content[name]].flat().join('\n'))
    const text = isBlock ? escaped : escaped.replace(/(?<=\S)[.。．｡](?=\p{L})/gu, `$&${ZERO_WIDTH_SPACE}`)
    return text === '' ? [] : [heading + clipped(text, lengths[name] * (isBlock ? BLOCK_LENGTH_FACTOR : 1))]
  }
  const severity = content.severity === 'critical' ? '🔴 *Critical*' : '🟠 *Warning*'
  const duration = formatDuration((announcement.closedMs ?? 0) - announcement.sinceMs)
  const status = {
    opened: severity,
    escalated: '🔴 *Now critical*',
    updated: `${severity}, updated`,
    closed: `🟢 *Closed* after ${duration}`,
    test: '*Test*'
  }
  const details = [
    '```',
    ...part('evidence'),
    ...part('consequences', '\nConsequences:\n'),
    ...part('next', '\nNext step: '),
    ...part('changedBefore', '\nChanged before:\n'),
    '```'
  ]
  return [`${status[type]}: \`${part('title').join('')}\``, ...(type === 'closed' ? [] : details), footer].join('\n')
}

/** Slack notifies for `<!channel>`, and Mattermost and Discord for `@name`. A backtick would end the code span. */
function slackEscaped(text: string): string {
  const replacements: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '`': "'" }
  return text.replace(/[&<>`]|@|:(?=\/\/)/g, each => replacements[each] ?? each + ZERO_WIDTH_SPACE)
}

/** A digest uses its id, because two open digests with the same causes have the same key. */
function alertKeyOf({ id, key, digestCauses }: Announcement): string {
  return digestCauses.length > 0 ? id : key
}

/**
 * PagerDuty cannot raise the severity of an alert, so an escalation replaces the first alert with another. It adds any
 * other update to the log of the open alert.
 */
function pagerDutyEvents(message: Message, sender: Sender): object[] {
  const { type, announcement } = message
  const { opened, escalated, closedMs } = announcement
  const { content } = latestOf(announcement)
  const eventOf = (action: string, { severity }: Content): object => {
    return { dedup_key: `streambus-${alertKeyOf(announcement)}-${severity}`, event_action: action }
  }
  const alert = (escalated ?? opened).content
  const payload = {
    summary: content.title,
    source: `StreamBus cluster ${sender.clusterId}`,
    // After an outage, an update can be the event that creates the alert, and so sets its severity.
    severity: type === 'test' ? 'info' : alert.severity,
    timestamp: isoTime(announcement.sinceMs),
    class: content.cause,
    custom_details: detailsOf(content)
  }
  const links = namedLinksOf(message, sender)
  return [
    ...(closedMs === null ? [{ ...eventOf('trigger', alert), payload, links }] : []),
    ...(closedMs !== null || type === 'test' ? [eventOf('resolve', alert)] : []),
    ...(escalated === null ? [] : [eventOf('resolve', opened.content)])
  ]
}

/** The labels identify an alert, so one with the new cause or severity replaces the former ones. */
function alertsOf(message: Message, sender: Sender): object[] {
  const { type, announcement } = message
  const link = linkOf(message, sender)
  const runbookLink = runbookLinkOf(message, sender)
  const { atMs, content } = latestOf(announcement)
  const { title, evidence, next, consequences, changedBefore } = content
  const alertOf = ({ cause, severity, subject }: Labels, summary: string, endsMs: number): object => ({
    labels: {
      alertname: 'StreamBusIncident',
      cluster_id: sender.clusterId,
      key: alertKeyOf(announcement),
      cause,
      severity: type === 'test' ? 'info' : severity,
      subject_kind: subject.kind,
      ...(subject.name !== '' && { subject: subject.name })
    },
    annotations: {
      summary,
      description: [...evidence, next].join('\n'),
      consequences: consequences.join('\n'),
      changed_before: changedBefore.join('\n'),
      ...(runbookLink !== null && { runbook_url: runbookLink })
    },
    // The times may come from different brokers, and an alert that ends before its start is rejected.
    startsAt: isoTime(Math.min(announcement.sinceMs, endsMs)),
    endsAt: isoTime(endsMs),
    ...(link !== null && { generatorURL: link })
  })
  const replaced = type === 'opened' ? [] : formerLabelsOf(announcement)
  return [
    alertOf(content, title, announcement.closedMs ?? sender.nowMs + ALERT_LIFETIME_MS),
    ...replaced.map(labels => alertOf(labels, `Replaced by: ${title}`, atMs))
  ]
}

function webhookEvent(message: Message, sender: Sender): object {
  const { type, announcement } = message
  const { id, key, sinceMs, closedMs } = announcement
  const { atMs, content } = latestOf(announcement)
  return {
    type: type === 'test' ? 'test' : `incident.${type}`,
    timestamp: isoTime(closedMs ?? atMs),
    data: {
      id,
      key,
      cluster_id: sender.clusterId,
      since: isoTime(sinceMs),
      url: linkOf(message, sender),
      runbook_url: runbookLinkOf(message, sender),
      title: content.title,
      severity: content.severity,
      ...detailsOf(content)
    }
  }
}

function detailsOf({ cause, subject, evidence, next, consequences, changedBefore, incidentCount }: Content): object {
  return { cause, subject, evidence, next, consequences, changed_before: changedBefore, incident_count: incidentCount }
}

/** The headers of Standard Webhooks. There is one signature for each key, so that a key can be rotated. */
function signatureHeaders(keys: readonly string[], id: string, nowMs: number, body: string): Record<string, string> {
  const seconds = String(Math.floor(nowMs / 1000))
  const sign = (key: string): string =>
    `v1,${createHmac('sha256', Buffer.from(key, 'base64')).update(`${id}.${seconds}.${body}`).digest('base64')}`
  return { 'webhook-id': id, 'webhook-timestamp': seconds, 'webhook-signature': keys.map(sign).join(' ') }
}
