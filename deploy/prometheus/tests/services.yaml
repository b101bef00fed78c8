# promtool test rules deploy/prometheus/tests/services.yaml
rule_files:
  - ../rules/services.yaml

evaluation_interval: 1m
# Without it the order changes from run to run, and with it what the alerts see.
group_eval_order: [flamestore-usage, flamestore-regressions]

tests:
  - name: Node.js has its CPU time, and not its wall time
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="a", service_name="web", profile_type="wall:cpu:nanoseconds:wall:nanoseconds"}'
        values: '0+30000000000x10'
      - series: 'flamestore_profile_value_total{tenant="a", service_name="web", profile_type="wall:wall:nanoseconds:wall:nanoseconds"}'
        values: '0+60000000000x10'
    promql_expr_test:
      - expr: round(service:flamestore_cpu_cores:rate5m, 0.001)
        eval_time: 10m
        exp_samples:
          - labels: '{tenant="a", service_name="web", profile_type="wall:cpu:nanoseconds:wall:nanoseconds"}'
            value: 0.5

  # Two processes use a core together for a day, then 1.7 cores for an hour, then 3.
  - name: CPU above the average of a day
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="nemotron-backend", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+30000000000x1440 43200000000000+51000000000x60 46260000000000+90000000000x60'
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="nemotron-backend", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="b"}'
        values: '0+30000000000x1440 43200000000000+51000000000x60 46260000000000+90000000000x60'
    promql_expr_test:
      - expr: round(service:flamestore_cpu_cores:rate5m, 0.001)
        eval_time: 20h
        exp_samples:
          - labels: '{tenant="anonymous", service_name="nemotron-backend", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds"}'
            value: 1
    alert_rule_test:
      - alertname: ServiceCpuHigh
        eval_time: 24h
      - alertname: ServiceCpuHigh
        eval_time: 24h10m
      - alertname: ServiceCpuHigh
        eval_time: 24h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
            exp_annotations:
              summary: nemotron-backend uses 67.11% more CPU than usual
              description: Compared with its average of the last 24 hours, for 15 minutes.
              comparison: http://localhost:4040/diff?leftQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicecpuhigh
      - alertname: ServiceCpuHigh
        eval_time: 25h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
            exp_annotations:
              summary: nemotron-backend uses 178.4% more CPU than usual
              description: Compared with its average of the last 24 hours, for 15 minutes.
              comparison: http://localhost:4040/diff?leftQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicecpuhigh
          - exp_labels:
              severity: critical
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
            exp_annotations:
              summary: nemotron-backend uses 178.4% more CPU than usual
              description: Compared with its average of the last 24 hours, for 15 minutes.
              comparison: http://localhost:4040/diff?leftQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicecpuhigh
      - alertname: SeveralServicesCpuHigh
        eval_time: 25h40m

  # Two services of a tenant use 1.4 cores after a day with one; the other tenant has only one such service.
  - name: Several services at once
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="a", service_name="api", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+60000000000x1440 86400000000000+84000000000x60'
      - series: 'flamestore_profile_value_total{tenant="a", service_name="worker", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+60000000000x1440 86400000000000+84000000000x60'
      - series: 'flamestore_profile_value_total{tenant="b", service_name="api", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+60000000000x1440 86400000000000+84000000000x60'
      - series: 'flamestore_profile_value_total{tenant="b", service_name="steady", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+60000000000x1500'
    alert_rule_test:
      - alertname: ServiceCpuHigh
        eval_time: 24h40m
      - alertname: SeveralServicesCpuHigh
        eval_time: 24h40m
        exp_alerts:
          - exp_labels:
              severity: critical
              tenant: a
              service_name: api
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
            exp_annotations:
              summary: api and others use at least 30 % more CPU than usual
              description: 'One of two or more services of tenant a: they may share a cause, such as a dependency, a release or the load.'
              comparison: http://localhost:4040/diff?leftQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22api%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22api%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#severalservicescpuhigh
          - exp_labels:
              severity: critical
              tenant: a
              service_name: worker
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
            exp_annotations:
              summary: worker and others use at least 30 % more CPU than usual
              description: 'One of two or more services of tenant a: they may share a cause, such as a dependency, a release or the load.'
              comparison: http://localhost:4040/diff?leftQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22worker%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds%7Bservice_name%3D%22worker%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#severalservicescpuhigh

  # Services beyond the bound are counted as `other`, which is no service.
  - name: The services counted as other
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="other", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", instance="a"}'
        values: '0+30000000000x1440 43200000000000+51000000000x60 46260000000000+90000000000x60'
    alert_rule_test:
      - alertname: ServiceCpuHigh
        eval_time: 25h40m

  # A profile of 1 GB a minute for 6 hours, then of 1.4 GB for an hour, then of 2 GB.
  - name: Memory above the average of six hours
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="nemotron-backend", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0+1000000000x360 361400000000+1400000000x59 446000000000+2000000000x90'
      - series: 'flamestore_profile_value_profiles_total{tenant="anonymous", service_name="nemotron-backend", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0+1x600'
    promql_expr_test:
      - expr: round(service:flamestore_memory_bytes:avg10m / 1e6)
        eval_time: 5h
        exp_samples:
          - labels: '{tenant="anonymous", service_name="nemotron-backend", profile_type="memory:inuse_space:bytes:space:bytes"}'
            value: 1000
    alert_rule_test:
      - alertname: ServiceMemoryHigh
        eval_time: 6h
      - alertname: ServiceMemoryHigh
        eval_time: 6h50m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: memory:inuse_space:bytes:space:bytes
            exp_annotations:
              summary: nemotron-backend holds 33.28% more memory than usual
              description: Compared with its average of the last 6 hours, for 30 minutes.
              comparison: http://localhost:4040/diff?leftQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicememoryhigh
      - alertname: ServiceMemoryHigh
        eval_time: 7h50m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: memory:inuse_space:bytes:space:bytes
            exp_annotations:
              summary: nemotron-backend holds 67.71% more memory than usual
              description: Compared with its average of the last 6 hours, for 30 minutes.
              comparison: http://localhost:4040/diff?leftQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicememoryhigh
          - exp_labels:
              severity: critical
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: memory:inuse_space:bytes:space:bytes
            exp_annotations:
              summary: nemotron-backend holds 67.71% more memory than usual
              description: Compared with its average of the last 6 hours, for 30 minutes.
              comparison: http://localhost:4040/diff?leftQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicememoryhigh

  # From 1 GB up by 2 MB a minute: 2.9 GB more in a day. The steady service beside it stays quiet.
  - name: A leak that doubles in a day
    interval: 1m
    input_series:
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="nemotron-backend", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0 1000000000 2002000000 3006000000 4012000000 5020000000 6030000000 7042000000 8056000000 9072000000 10090000000 11110000000 12132000000 13156000000 14182000000 15210000000 16240000000 17272000000 18306000000 19342000000 20380000000 21420000000 22462000000 23506000000 24552000000 25600000000 26650000000 27702000000 28756000000 29812000000 30870000000 31930000000 32992000000 34056000000 35122000000 36190000000 37260000000 38332000000 39406000000 40482000000 41560000000 42640000000 43722000000 44806000000 45892000000 46980000000 48070000000 49162000000 50256000000 51352000000 52450000000 53550000000 54652000000 55756000000 56862000000 57970000000 59080000000 60192000000 61306000000 62422000000 63540000000 64660000000 65782000000 66906000000 68032000000 69160000000 70290000000 71422000000 72556000000 73692000000 74830000000 75970000000 77112000000 78256000000 79402000000 80550000000 81700000000 82852000000 84006000000 85162000000 86320000000 87480000000 88642000000 89806000000 90972000000 92140000000 93310000000 94482000000 95656000000 96832000000 98010000000 99190000000 100372000000 101556000000 102742000000 103930000000 105120000000 106312000000 107506000000 108702000000 109900000000 111100000000 112302000000 113506000000 114712000000 115920000000 117130000000 118342000000 119556000000 120772000000 121990000000 123210000000 124432000000 125656000000 126882000000 128110000000 129340000000 130572000000 131806000000 133042000000 134280000000 135520000000 136762000000 138006000000 139252000000 140500000000 141750000000 143002000000 144256000000 145512000000 146770000000 148030000000 149292000000 150556000000 151822000000 153090000000 154360000000 155632000000 156906000000 158182000000 159460000000 160740000000 162022000000 163306000000 164592000000 165880000000 167170000000 168462000000 169756000000 171052000000 172350000000 173650000000 174952000000 176256000000 177562000000 178870000000 180180000000 181492000000 182806000000 184122000000 185440000000 186760000000 188082000000 189406000000 190732000000 192060000000 193390000000 194722000000 196056000000 197392000000 198730000000 200070000000 201412000000 202756000000 204102000000 205450000000 206800000000 208152000000 209506000000 210862000000 212220000000 213580000000 214942000000 216306000000 217672000000 219040000000 220410000000 221782000000 223156000000 224532000000 225910000000 227290000000 228672000000 230056000000 231442000000 232830000000 234220000000 235612000000 237006000000 238402000000 239800000000 241200000000 242602000000 244006000000 245412000000 246820000000 248230000000 249642000000 251056000000 252472000000 253890000000 255310000000 256732000000 258156000000 259582000000 261010000000 262440000000 263872000000 265306000000 266742000000 268180000000 269620000000 271062000000 272506000000 273952000000 275400000000 276850000000 278302000000 279756000000 281212000000 282670000000 284130000000 285592000000 287056000000 288522000000 289990000000 291460000000 292932000000 294406000000 295882000000 297360000000 298840000000 300322000000 301806000000 303292000000 304780000000 306270000000 307762000000 309256000000 310752000000 312250000000 313750000000 315252000000 316756000000 318262000000 319770000000 321280000000 322792000000 324306000000 325822000000 327340000000 328860000000 330382000000 331906000000 333432000000 334960000000 336490000000 338022000000 339556000000 341092000000 342630000000 344170000000 345712000000 347256000000 348802000000 350350000000 351900000000 353452000000 355006000000 356562000000 358120000000 359680000000 361242000000 362806000000 364372000000 365940000000 367510000000 369082000000 370656000000 372232000000 373810000000 375390000000 376972000000 378556000000 380142000000 381730000000 383320000000 384912000000 386506000000 388102000000 389700000000 391300000000 392902000000 394506000000 396112000000 397720000000 399330000000 400942000000 402556000000 404172000000 405790000000 407410000000 409032000000 410656000000 412282000000 413910000000 415540000000 417172000000 418806000000 420442000000 422080000000 423720000000 425362000000 427006000000 428652000000 430300000000 431950000000 433602000000 435256000000 436912000000 438570000000 440230000000 441892000000 443556000000 445222000000 446890000000 448560000000 450232000000 451906000000 453582000000 455260000000 456940000000 458622000000 460306000000 461992000000 463680000000 465370000000 467062000000 468756000000 470452000000 472150000000 473850000000 475552000000 477256000000 478962000000 480670000000 482380000000 484092000000 485806000000 487522000000 489240000000 490960000000 492682000000 494406000000 496132000000 497860000000 499590000000 501322000000 503056000000 504792000000 506530000000 508270000000 510012000000 511756000000 513502000000 515250000000 517000000000 518752000000 520506000000 522262000000 524020000000 525780000000 527542000000 529306000000 531072000000 532840000000 534610000000 536382000000 538156000000 539932000000 541710000000 543490000000 545272000000 547056000000 548842000000 550630000000 552420000000 554212000000 556006000000 557802000000 559600000000 561400000000 563202000000 565006000000 566812000000 568620000000 570430000000 572242000000 574056000000 575872000000 577690000000 579510000000 581332000000 583156000000 584982000000 586810000000 588640000000 590472000000 592306000000 594142000000 595980000000 597820000000 599662000000 601506000000 603352000000 605200000000 607050000000 608902000000 610756000000 612612000000 614470000000 616330000000 618192000000 620056000000 621922000000 623790000000 625660000000 627532000000 629406000000 631282000000 633160000000 635040000000 636922000000 638806000000 640692000000 642580000000 644470000000 646362000000 648256000000 650152000000 652050000000 653950000000 655852000000 657756000000 659662000000 661570000000 663480000000 665392000000 667306000000 669222000000 671140000000 673060000000 674982000000 676906000000 678832000000 680760000000 682690000000 684622000000 686556000000 688492000000 690430000000 692370000000 694312000000 696256000000 698202000000 700150000000 702100000000 704052000000 706006000000 707962000000 709920000000 711880000000 713842000000 715806000000 717772000000 719740000000 721710000000 723682000000 725656000000 727632000000 729610000000 731590000000 733572000000 735556000000 737542000000 739530000000 741520000000 743512000000 745506000000 747502000000 749500000000 751500000000 753502000000 755506000000 757512000000 759520000000 761530000000 763542000000 765556000000 767572000000 769590000000 771610000000 773632000000 775656000000 777682000000 779710000000 781740000000 783772000000 785806000000 787842000000 789880000000 791920000000 793962000000 796006000000 798052000000 800100000000 802150000000 804202000000 806256000000 808312000000 810370000000 812430000000 814492000000 816556000000 818622000000 820690000000 822760000000 824832000000 826906000000 828982000000 831060000000 833140000000 835222000000 837306000000 839392000000 841480000000 843570000000 845662000000 847756000000 849852000000 851950000000 854050000000 856152000000 858256000000 860362000000 862470000000 864580000000 866692000000 868806000000 870922000000 873040000000 875160000000 877282000000 879406000000 881532000000 883660000000 885790000000 887922000000 890056000000 892192000000 894330000000 896470000000 898612000000 900756000000 902902000000 905050000000 907200000000 909352000000 911506000000 913662000000 915820000000 917980000000 920142000000 922306000000 924472000000 926640000000 928810000000 930982000000 933156000000 935332000000 937510000000 939690000000 941872000000 944056000000 946242000000 948430000000 950620000000 952812000000 955006000000 957202000000 959400000000'
      - series: 'flamestore_profile_value_profiles_total{tenant="anonymous", service_name="nemotron-backend", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0+1x600'
      - series: 'flamestore_profile_value_total{tenant="anonymous", service_name="steady", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0+1000000000x600'
      - series: 'flamestore_profile_value_profiles_total{tenant="anonymous", service_name="steady", profile_type="memory:inuse_space:bytes:space:bytes", instance="a"}'
        values: '0+1x600'
    alert_rule_test:
      - alertname: ServiceMemoryLeak
        eval_time: 3h
      - alertname: ServiceMemoryLeak
        eval_time: 8h
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: anonymous
              service_name: nemotron-backend
              profile_type: memory:inuse_space:bytes:space:bytes
            exp_annotations:
              summary: nemotron-backend will hold twice as much memory within a day
              description: At the pace of the last 6 hours it reaches 4.497GiB in 24 hours.
              comparison: http://localhost:4040/diff?leftQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes%7Bservice_name%3D%22nemotron-backend%22%7D&rightFrom=now-1h&rightUntil=now
              runbook: docs/operations/runbook.md#servicememoryleak
