// Parses the resources and operations of the `acl` commands, and formats ACLs for the terminal.
import {
  type AclRule,
  CLUSTER_NAME,
  lower,
  OPERATION_CODES,
  type ResourceType,
  ruleText as textOf
} from '@streambus/admin/acl'
import { printable } from '@streambus/admin/format'
import { UsageError } from '../usage-error.ts'

export interface ResourceOptions {
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly subject?: readonly string[]
  readonly cluster?: boolean
}

export interface Resource {
  readonly type: ResourceType
  readonly name: string
}

export type AnyOperation = AclRule['operation']

/** The resources that the options name, in the order of the help text. */
export function resourcesOf(options: ResourceOptions): Resource[] {
  const { topic = [], group = [], transactionalId = [], subject = [], cluster } = options
  return [
    ...topic.map((name): Resource => ({ type: 'TOPIC', name })),
    ...group.map((name): Resource => ({ type: 'GROUP', name })),
    ...transactionalId.map((name): Resource => ({ type: 'TRANSACTIONAL_ID', name })),
    ...subject.map((name): Resource => ({ type: 'SUBJECT', name })),
    ...(cluster === true ? [{ type: 'CLUSTER', name: CLUSTER_NAME } as const] : [])
  ]
}

/** `describe-configs` is DESCRIBE_CONFIGS. Throws UsageError. */
export function operationOf(text: string): AnyOperation {
  const word = text.toUpperCase().replaceAll('-', '_')
  if (Object.hasOwn(OPERATION_CODES, word)) return word as AnyOperation
  const known = Object.keys(OPERATION_CODES).map(lower).join(', ')
  throw new UsageError(`'${text}' is not an operation; expected one of ${known}`)
}

/** Describes an ACL, such as `User:alice may write topic orders`. */
export function ruleText(rule: AclRule): string {
  return printable(textOf(rule))
}
