# Looks for damaged files.
hdfs dfs -mkdir -p /checked
hdfs dfs -put a.txt dir /checked
hdfs fsck /checked | grep -i corrupt
hdfs fsck / | grep -E -v '^\.+$' | grep -v eplica | grep -ci 'missing blocks:'
hdfs fsck /checked 2> /dev/null | grep -q 'Status: HEALTHY' && echo healthy
hdfs fsck /checked | awk -F: '/Total files/ {print $2 + 0}'
hdfs fsck /checked -files -blocks -locations | grep -c 'blk_'
hdfs fsck /checked | tail -1
hdfs fsck /checked > /dev/null 2>&1; echo "fsck: $?"
hdfs fsck /checked -list-corruptfileblocks | tail -1
hdfs fsck /no/such/path 2>&1 | tail -1
hdfs dfs -rm -r -skipTrash /checked > /dev/null
