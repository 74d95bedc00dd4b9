"""Data. The notice with which a DataNode tells its NameNodes that it stops and may soon be back.

It is an error report with the code NOTIFY, which Hadoop's NameNode only logs.
"""

STOP_NOTICE = "DataNode is stopping"
