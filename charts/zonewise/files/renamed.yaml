# The former and the current names of flags in extraArgs and of alerts in prometheusRule.disabled, for templates/_normalize.tpl.
--drift-gather: --drift-debounce
--drift-pace: --drift-qps
--drift-quiet: --drift-quiet-period
--full-look-interval: --resync-period
ZonewiseTurnsAway: ZonewiseShedsLoad
