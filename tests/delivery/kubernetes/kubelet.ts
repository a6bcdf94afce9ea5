// Replaces the scheduler and the kubelets for one namespace: binds pods, reports their status and completes deletions.
import { setTimeout as sleep } from 'node:timers/promises'
import type { ControlPlane } from './control-plane.ts'
import { isHook, type List, ordinalOf, type Pod } from './objects.ts'

export const ZONES = ['zone-a', 'zone-b', 'zone-c']
const POLL_MS = 250

/** The last two are the final phases of a hook's pod. */
export type PodState = 'ready' | 'running' | 'exited' | 'Succeeded' | 'Failed'

/** What runs the containers. */
export interface Runtime {
  /** Starts the pod on the first call. */
  probe(pod: Pod): Promise<PodState>
  /** Returns false while the pod is still terminating. */
  stop(pod: Pod): Promise<boolean>
}

export async function createNodes(plane: ControlPlane): Promise<void> {
  for (const [index, zone] of ZONES.entries()) {
    await plane.request('POST', '/api/v1/nodes', {
      metadata: { name: `node-${index}`, labels: { 'topology.kubernetes.io/zone': zone } },
      status: { addresses: [{ type: 'InternalIP', address: `127.23.0.${index + 1}` }] }
    })
  }
}

export class Kubelet {
  /** The names of the deleted pods, in order. */
  readonly deleted: string[] = []
  /** The most pods of the namespace that were not ready at once. A check resets it. */
  unreadyMax = 0
  readonly #plane: ControlPlane
  readonly #route: string
  readonly #runtime: Runtime
  readonly #states = new Map<string, PodState>()
  readonly #loop: Promise<void>
  #isStopped = false

  constructor(plane: ControlPlane, namespace: string, runtime: Runtime) {
    this.#plane = plane
    this.#route = `/api/v1/namespaces/${namespace}/pods`
    this.#runtime = runtime
    this.#loop = this.#run()
  }

  /** The brokers' pods. */
  async pods(): Promise<readonly Pod[]> {
    return (await this.#allPods()).filter(pod => !isHook(pod))
  }

  async #allPods(): Promise<readonly Pod[]> {
    return (await this.#plane.request<List<Pod>>('GET', this.#route)).items
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      try {
        const pods = await this.#allPods()
        const unready = pods
          .filter(pod => !isHook(pod))
          .filter(({ metadata }) => metadata.deletionTimestamp || this.#states.get(metadata.uid) !== 'ready')
        this.unreadyMax = Math.max(this.unreadyMax, unready.length)
        for (const pod of pods) await this.#sync(pod)
      } catch (error) {
        // A pod may be deleted between two requests.
        console.error(`kubelet: ${(error as Error).message}`)
      }
    }
  }

  async #sync(pod: Pod): Promise<void> {
    const { name, uid, deletionTimestamp } = pod.metadata
    const route = `${this.#route}/${name}`
    if (pod.spec.nodeName === undefined) {
      const target = { name: `node-${isHook(pod) ? 0 : ordinalOf(pod) % ZONES.length}` }
      await this.#plane.request('POST', `${route}/binding`, { metadata: { name }, target })
    } else if (deletionTimestamp === undefined) {
      const state = await this.#runtime.probe(pod)
      if (state === this.#states.get(uid)) return
      this.#states.set(uid, state)
      await this.#plane.request('PATCH', `${route}/status`, { status: statusOf(state) })
    } else if (await this.#runtime.stop(pod)) {
      if (!isHook(pod)) this.deleted.push(name)
      await this.#plane.request('DELETE', route, { gracePeriodSeconds: 0, preconditions: { uid } })
    }
  }
}

function statusOf(state: PodState): object {
  if (state === 'Succeeded' || state === 'Failed') return { phase: state }
  const ready = state === 'ready'
  const container = state === 'exited' ? { waiting: { reason: 'CrashLoopBackOff' } } : { running: {} }
  return {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: new Date().toISOString() }],
    containerStatuses: [{ name: 'streambus', ready, state: container }]
  }
}
