import type { ProxyConnection } from './mesh.generated';
export interface Server {
  ID: string;
  Name: string;
  Address: string;
  Version: string;
  Status: 'leader' | 'voter' | 'non-voter';
  Healthy: boolean;
  LastContact: string;
  LastTerm: number;
  LastIndex: number;
  StableSince: string;
}

export interface ClusterState {
  Healthy: boolean;
  FailureTolerance: number;
  Servers: Record<string, Server>;
}

export interface CaRoot {
  ID: string;
  Name: string;
  NotBefore: string;
  NotAfter: string;
  RootCert: string;
  Active: boolean;
  RotatedOutAt?: string;
  PrivateKeyType: string;
  PrivateKeyBits: number;
}

export interface CaRoots {
  TrustDomain: string;
  Roots: CaRoot[];
}

export interface CaRotation {
  Stage: 'idle' | 'publishing' | 'retiring';
  RotatesAt: string;
  ActiveIsIntermediate?: boolean;
  Publishing?: { Reason: string; WaitUntil: string; ServersBehind: number; ProxiesBehind: number };
  Retiring: { RootID: string; TrustedUntil: string }[];
}

export function syncState({ Resources }: ProxyConnection) {
  if (Resources.some((type) => type.LastNackError)) return 'rejected';
  return Resources.some((type) => type.Sent > type.Acked + type.Nacked) ? 'stale' : 'synced';
}

/** How much of a certificate's lifetime has passed, from 0 to 1. */
export function lifetimeUsed({ NotBefore, NotAfter }: CaRoot): number {
  const start = Date.parse(NotBefore);
  return Math.min(1, Math.max(0, (Date.now() - start) / (Date.parse(NotAfter) - start)));
}

export const expiryStatus = (root: CaRoot) => (lifetimeUsed(root) === 1 ? 'error' : lifetimeUsed(root) > 0.9 ? 'warning' : 'ok');
