// The dialogs that change ACLs, SCRAM users and quotas.
import type { Acl, QuotaEntity } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { AccessQuota } from '../../src/access.ts'
import { html } from '../html.ts'
import { type Fields, FormProblem, Input, Select, type Task } from './fields.ts'

export const RESOURCE_TYPES = [
  ['TOPIC', 'Topic'],
  ['GROUP', 'Group'],
  ['TRANSACTIONAL_ID', 'Transactional id'],
  ['SUBJECT', 'Schema subject'],
  ['CLUSTER', 'Cluster']
] as const

const CONFIG_OPERATIONS = ['DESCRIBE_CONFIGS', 'ALTER_CONFIGS']
/** The operations that the broker checks on each resource type. */
const OPERATIONS: Readonly<Record<string, readonly string[]>> = {
  TOPIC: ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', ...CONFIG_OPERATIONS],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', ...CONFIG_OPERATIONS],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE'],
  SUBJECT: ['READ', 'WRITE', 'DELETE', 'DESCRIBE', ...CONFIG_OPERATIONS],
  CLUSTER: ['CREATE', 'ALTER', 'DESCRIBE', ...CONFIG_OPERATIONS, 'CLUSTER_ACTION', 'IDEMPOTENT_WRITE']
}

const QUOTAS = [
  ['producer_byte_rate', 'Produce (bytes/s)'],
  ['consumer_byte_rate', 'Fetch (bytes/s)'],
  ['request_percentage', 'Request time (%)'],
  ['controller_mutation_rate', 'Partition mutations per second']
] as const

export function createAcls(): Task {
  return {
    title: 'Add ACLs',
    action: 'Add ACLs',
    form: html`<${AclForm} />`,
    change: fields => ({
      kind: 'create-acls',
      principal: fields.text('principal'),
      permission: fields.text('permission'),
      resourceType: fields.text('type'),
      resourceName: fields.text('type') === 'CLUSTER' ? 'kafka-cluster' : fields.text('resource'),
      patternType: fields.text('pattern') || 'LITERAL',
      host: fields.text('host') || '*',
      operations: fields.all('operation')
    })
  }
}

function AclForm(): VNode {
  const [type, setType] = useState('TOPIC')
  const pairsOf = (...words: string[]) => words.map(word => [word.toUpperCase(), word])
  return html`
    <${Input} label="Principal" name="principal" required placeholder="User:alice" hint="User:* is every user." />
    <${Select} label="Permission" name="permission" options=${pairsOf('Allow', 'Deny')} />
    <${Select} label="Resource type" name="type" options=${RESOURCE_TYPES} onChange=${setType} />
    <${Input} label="Host" name="host" placeholder="any IP address" />
    ${
      type === 'CLUSTER'
        ? null
        : html`<${Input} label="Resource name" name="resource" required
              placeholder="orders" hint="The literal * matches every name." />
            <${Select} label="Pattern" name="pattern" options=${pairsOf('Literal', 'Prefixed')} />`
    }
    <fieldset class="row checks">
      <legend>Operations</legend>
      ${[...(OPERATIONS[type] ?? []), 'ALL'].map(operation => {
        return html`<label key=${operation}><input type="checkbox" name="operation" value=${operation} /> ${operation}</label>`
      })}
    </fieldset>
  `
}

export function deleteAcl(acl: Acl): Task {
  return {
    title: 'Delete an ACL',
    action: 'Delete ACL',
    isDestructive: true,
    change: () => ({ kind: 'delete-acl', ...acl })
  }
}

/** A null `user` adds a new user. */
export function setPassword(user: string | null): Task {
  const passwordProps = { type: 'password', required: true, autocomplete: 'new-password' }
  return {
    title: user === null ? 'Add a SCRAM user' : `Change the password of ${user}`,
    action: user === null ? 'Add user' : 'Change password',
    form: html`
      ${user === null ? html`<${Input} label="Username" name="user" required isWide placeholder="alice" />` : null}
      <${Input} label="Password" name="password" ...${passwordProps} />
      <${Input} label="Repeat the password" name="repeated" ...${passwordProps} />
      ${isSecureContext ? null : html`<p class="notice row">This page does not use HTTPS: the password is sent unencrypted.</p>`}
    `,
    change: fields => ({ kind: 'set-password', user: user ?? fields.text('user'), isNew: user === null }),
    password(fields) {
      if (fields.raw('password') !== fields.raw('repeated')) throw new FormProblem('The passwords do not match.')
      return fields.raw('password')
    }
  }
}

export function deleteUser(user: string): Task {
  return {
    title: `Delete user ${user}`,
    action: 'Delete user',
    isDestructive: true,
    change: () => ({ kind: 'delete-user', user })
  }
}

/** If `quota` is null, the form has fields for the entity. */
export function setQuotas(quota: AccessQuota | null): Task {
  return {
    title: quota === null ? 'Set quotas' : `Quotas of ${quota.holder}`,
    action: 'Set quotas',
    form: html`
      ${
        quota === null
          ? html`<${EntityPart} name="user" label="User" /><${EntityPart} name="clientId" label="Client id" />`
          : null
      }
      ${QUOTAS.map(([key, label]) => {
        const step = key.endsWith('byte_rate') ? 1 : 'any'
        return html`<${Input}
          label=${label} name=${key} type="number" min="0" step=${step}
          placeholder="no quota" defaultValue=${quota?.limits[key]}
        />`
      })}
    `,
    change(fields) {
      const limits = QUOTAS.flatMap(([key, label]) => {
        const limit = fields.number(key)
        if (limit === 0) throw new FormProblem(`${label} must be greater than 0. Leave it empty for no quota.`)
        return limit === null ? [] : [[key, limit] as const]
      })
      return { kind: 'set-quotas', entity: quota?.entity ?? entityOf(fields), limits }
    }
  }
}

function EntityPart({ name, label }: { readonly name: string; readonly label: string }): VNode {
  const initialMatch = name === 'user' ? 'named' : 'any'
  const [match, setMatch] = useState(initialMatch)
  const options = [
    ['named', 'By name'],
    ['default', 'Default for each one'],
    ['any', 'Not specified']
  ]
  return html`
    <${Select} label=${`${label} match`} name=${`${name}-match`} options=${options}
      initial=${match} onChange=${setMatch} />
    <${Input} label=${label} name=${name} required disabled=${match !== 'named'} />
  `
}

function entityOf(fields: Fields): QuotaEntity {
  const parts = ['user', 'clientId'].flatMap(name => {
    const match = fields.text(`${name}-match`)
    return match === 'any' ? [] : [[name, match === 'named' ? fields.text(name) : null]]
  })
  return Object.fromEntries(parts) as QuotaEntity
}

export function removeQuotas({ holder, entity }: AccessQuota): Task {
  return {
    title: `Remove the quotas of ${holder}`,
    action: 'Remove quotas',
    isDestructive: true,
    change: () => ({ kind: 'set-quotas', entity, limits: [] })
  }
}
