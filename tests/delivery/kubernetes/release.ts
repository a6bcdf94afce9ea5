// A Helm release in a namespace of its own, with a kubelet for its pods.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { CHART } from '../../../tools/kubernetes-manifests.ts'
import { runningMs } from '../../../tools/wait.ts'
import { type ControlPlane, WAIT_MS } from './control-plane.ts'
import { Kubelet, type Runtime } from './kubelet.ts'
import { isReady } from './objects.ts'

/** Runs one named step and prints its result. */
export type Step = (name: string, run: () => Promise<unknown>) => Promise<void>

interface StatefulSet {
  readonly metadata: { readonly generation: number }
  readonly spec: { readonly replicas: number }
  readonly status: { readonly observedGeneration?: number; readonly updateRevision?: string }
}

/** Like `eventually`, but polls slowly, because each check loads the API server. */
export async function poll(check: () => Promise<void>): Promise<void> {
  for (const deadlineMs = runningMs() + WAIT_MS; ; await sleep(400)) {
    try {
      return await check()
    } catch (error) {
      if (runningMs() > deadlineMs) throw error
    }
  }
}

export class Release {
  readonly plane: ControlPlane
  readonly namespace: string
  /** Also the name of the StatefulSet. */
  readonly name: string
  readonly kubelet: Kubelet

  constructor(plane: ControlPlane, { namespace, name }: { namespace: string; name: string }, runtime: Runtime) {
    this.plane = plane
    this.namespace = namespace
    this.name = name
    this.kubelet = new Kubelet(plane, namespace, runtime)
  }

  /** Installs the chart, or merges `values` into those of the release. */
  upgrade(values: object, ...options: string[]): Promise<string> {
    const command = ['upgrade', '--install', '--reset-then-reuse-values', this.name, CHART, '--values=-', ...options]
    return this.plane.run('helm', [...command, `--namespace=${this.namespace}`], JSON.stringify(values))
  }

  /** Returns to the previous revision. */
  rollBack(): Promise<string> {
    return this.plane.run('helm', ['rollback', this.name, `--namespace=${this.namespace}`])
  }

  kubectl(...args: string[]): Promise<string> {
    return this.plane.run('kubectl', [`--namespace=${this.namespace}`, ...args])
  }

  /** Waits until the StatefulSet has exactly its pods, all ready and on the latest revision. */
  rolledOut(): Promise<void> {
    return poll(async () => {
      const route = `/apis/apps/v1/namespaces/${this.namespace}/statefulsets/${this.name}`
      const { metadata, spec, status } = await this.plane.request<StatefulSet>('GET', route)
      assert.equal(status.observedGeneration, metadata.generation)
      const pods = (await this.kubelet.pods()).filter(pod => pod.metadata.labels['app'] === this.name)
      assert.deepEqual(
        pods.map(pod => [isReady(pod), pod.metadata.labels['controller-revision-hash']]),
        Array.from({ length: spec.replicas }, () => [true, status.updateRevision])
      )
    })
  }

  /** Runs `action` and waits for the rollout. Returns the ordinals of the deleted pods, in order. */
  async deletedBy(action: () => Promise<unknown>): Promise<number[]> {
    const before = this.kubelet.deleted.length
    this.kubelet.unreadyMax = 0
    await action()
    await this.rolledOut()
    return this.kubelet.deleted.slice(before).map(name => Number(name.split('-').at(-1)))
  }
}
