// Saves and restores the disks of simulated brokers as gzipped JSON: per broker, each path with its base64 contents.
import fs from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { SimCluster } from '../sim/cluster/sim-cluster.ts'

type SavedDisk = [path: string, base64: string | null][]

export function saveDisks(file: string, ...clusters: SimCluster[]): void {
  const disks = clusters
    .flatMap(cluster => [...cluster.machines.values()])
    .map(machine =>
      [...machine.copyDisk()]
        .filter(([path]) => !/lock|ballast/.test(path))
        .map(([path, bytes]) => [path, bytes?.toString('base64') ?? null])
    )
  fs.writeFileSync(file, gzipSync(JSON.stringify(disks)))
}

export function restoreDisks(fixture: string, ...clusters: SimCluster[]): void {
  const disks = JSON.parse(gunzipSync(fs.readFileSync(new URL(fixture, import.meta.url))).toString()) as SavedDisk[]
  for (const machine of clusters.flatMap(cluster => [...cluster.machines.values()])) {
    const files = disks.shift() ?? []
    machine.restoreDisk(
      new Map(files.map(([path, text]) => [path, text === null ? null : Buffer.from(text, 'base64')]))
    )
  }
}
