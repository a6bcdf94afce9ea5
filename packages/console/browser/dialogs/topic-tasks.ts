// The dialogs that create, configure, expand and delete a topic.
import type { ChangeOf } from '@streambus/admin/changes'
import type { TopicPage } from '../../src/topics.ts'
import { counted } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl } from '../route.ts'
import { Input, type Task } from './fields.ts'

type Setting = TopicPage['settings'][number]

const CONFIG_EXAMPLE = 'retention.ms=86400000\ncleanup.policy=compact'

export function createTopic(): Task {
  const countProps = { type: 'number', min: 1, placeholder: 'broker default' }
  return {
    title: 'Create a topic',
    action: 'Create topic',
    form: html`
      <${Input} label="Name" name="topic" required isWide placeholder="orders" />
      <${Input} label="Partitions" name="partitions" ...${countProps} />
      <${Input} label="Replication factor" name="replicas" ...${countProps} />
      <${Input} label="Configuration" name="configs" rows="3" isWide placeholder=${CONFIG_EXAMPLE}
        hint="One name=value per line." />
    `,
    change: fields => ({
      kind: 'create-topic',
      topic: fields.text('topic'),
      partitions: fields.number('partitions'),
      replicationFactor: fields.number('replicas'),
      configs: fields.pairs('configs')
    }),
    nextUrl: change => pageUrl('topics', (change as ChangeOf<'create-topic'>).topic, 'partitions')
  }
}

/** Sends only the lines that the user has changed, so that concurrent changes of other settings survive. */
export function editOverrides({ name: topic, settings }: TopicPage): Task {
  const oldOverrides = new Map(settings.filter(({ isOwn }) => isOwn).map(({ name, value }) => [name, value ?? '']))
  const text = Array.from(oldOverrides, ([name, value]) => `${name}=${value}`).join('\n')
  return {
    title: `Configure ${topic}`,
    action: 'Apply',
    form: html`<${Input}
      label="Overrides" name="configs" rows="6" isWide defaultValue=${text} placeholder=${CONFIG_EXAMPLE}
      hint="One name=value per line. Remove a line to restore the default."
    />`,
    change(fields) {
      const newOverrides = new Map(fields.pairs('configs'))
      const names = [...new Set([...newOverrides.keys(), ...oldOverrides.keys()])].filter(
        name => oldOverrides.get(name) !== newOverrides.get(name)
      )
      return { kind: 'alter-topic-configs', topic, configs: names.map(name => [name, newOverrides.get(name) ?? null]) }
    }
  }
}

export function editSetting(topic: string, { name, value, text }: Setting): Task {
  return {
    title: `Configure ${topic}`,
    action: 'Apply',
    form: html`<${Input}
      label=${name} name="value" isWide defaultValue=${value ?? ''} hint=${`${text} Leave it empty for the default.`}
    />`,
    change: fields => ({ kind: 'alter-topic-configs', topic, configs: [[name, fields.text('value') || null]] })
  }
}

export function addPartitions({ name: topic, partitions }: TopicPage): Task {
  return {
    title: `Add partitions to ${topic}`,
    action: 'Add partitions',
    form: html`<${Input}
      label="New partition count" name="partitions" type="number" required min=${partitions + 1}
      defaultValue=${partitions + 1} hint=${`The topic has ${counted(partitions, 'partition')}.`}
    />`,
    change: fields => ({ kind: 'add-partitions', topic, partitions: fields.number('partitions') ?? 0 })
  }
}

export function deleteTopic(topic: string): Task {
  return {
    title: `Delete topic ${topic}`,
    action: 'Delete topic',
    isDestructive: true,
    change: () => ({ kind: 'delete-topic', topic }),
    nextUrl: () => pageUrl('topics')
  }
}
