# Each form of the annotations on a slice, below the commit of the first release that wrote it.
#
# `opens` has the values that it holds. `hints` has the zones that each of six pods then serves, two
# pods in each of the zones a, b and c, for an Overlap Service with a CPU target.

# 6f0336d: the pods of callers
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=6,zone-b=2,zone-c=2
  opens: {millionths: [6000000, 2000000, 2000000]}
  hints: a a a b bc c

# 41f95fa: learned weights have decimals
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=59.99,zone-b=20,zone-c=20
  opens: {millionths: [59990000, 20000000, 20000000]}
  hints: a a a b bc bc

# ca3097c7: confirmed weights add up to less than 1
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=0.16,zone-b=0.16,zone-c=0.32
  opens: {millionths: [160000, 160000, 320000], confirmed: true}
  hints: ac ac ab ab c c

# 6af23e0e: a spread, a threshold without a need, and both
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=65
  opens: {millionths: [33330000, 33330000, 33330000], spread: 65}
  hints: ac ac ab ab bc bc
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=59.99,zone-b=20,zone-c=20
    zonewise.dev/tuning: 2026-01-01T00:00:00Z threshold=100
  opens: {millionths: [59990000, 20000000, 20000000], threshold: 100}
  hints: a a b b c c
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=59.99,zone-b=20,zone-c=20
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=50,threshold=100
  opens: {millionths: [59990000, 20000000, 20000000], spread: 50, threshold: 100}
  hints: a a ab bc bc c

# ca3097c7: a zone that lends no pod
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=100,except=zone-c
  opens: {millionths: [33330000, 33330000, 33330000], spread: 100, except: zone-c}
  hints: ab ab ab ab c c

# 251541eb: a need with a threshold, and without one
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=59.99,zone-b=20,zone-c=20
    zonewise.dev/tuning: 2026-01-01T00:00:00Z threshold=100,need=2.5
  opens: {millionths: [59990000, 20000000, 20000000], threshold: 100, need: 2.5}
  hints: a a b b c c
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=59.99,zone-b=20,zone-c=20
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=0,need=2.5
  opens: {millionths: [59990000, 20000000, 20000000], need: 2.5}
  hints: a a b b c c
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=65,threshold=35,need=4.35,except=zone-c
  opens: {millionths: [33330000, 33330000, 33330000], spread: 65, threshold: 35, need: 4.35, except: zone-c}
  hints: ab a ab b c c

# 886d2983: a safe start
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=100,cause=start
  opens: {millionths: [33330000, 33330000, 33330000], spread: 100, start: true}
  hints: abc abc abc abc abc abc
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=65,cause=start,need=3
  opens: {millionths: [33330000, 33330000, 33330000], spread: 65, start: true, need: 3.0}
  hints: ab ab abc abc c c

# da66cacd: the uneven first step
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=83,cause=start,hints=test
  opens: {millionths: [33330000, 33330000, 33330000], spread: 83, start: true, test: true}
  hints: ab abc bc abc ac abc
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=83,threshold=100,hints=test,need=2.5
  opens: {millionths: [33330000, 33330000, 33330000], spread: 83, threshold: 100, test: true, need: 2.5}
  hints: ab abc bc abc ac abc

# 0.2.0: the leader has taken the place of a Service away. The Service of the test has its own opt-in, which ignores that.
- stored:
    zonewise.dev/weights: "2026-01-01T00:00:00Z"
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=0,skip=RouteBackend
  opens: {millionths: [], skip: RouteBackend}
  hints: a a b b c c

# 0.3.0: the mark of the safety net. The Service of the test has its own opt-in, which ignores that.
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=0,need=3,by=net
  opens: {millionths: [33330000, 33330000, 33330000], need: 3.0, net: true}
  hints: a a b b c c

# 0.3.0: the threshold that spare CPU allows. The Service of the test has a CPU target, which ignores that.
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=60.00,zone-b=20.00,zone-c=20.00
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=0,need=1.5,spare=100
  opens: {millionths: [60000000, 20000000, 20000000], need: 1.5, spare: 100}
  hints: a a b b c c

# 0.3.0: the gain of a step that the load has yet to follow. No plan uses it.
- stored:
    zonewise.dev/weights: 2026-01-01T00:00:00Z zone-a=33.33,zone-b=33.33,zone-c=33.33
    zonewise.dev/tuning: 2026-01-01T00:00:00Z spread=0,unanswered=35
  opens: {millionths: [33330000, 33330000, 33330000], unanswered: 35}
  hints: a a b b c c
