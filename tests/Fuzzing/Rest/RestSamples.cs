namespace MiniMilvus.Fuzzing.Rest;

/// <summary>A request body for every REST route, in an order in which each finds what earlier ones created.</summary>
internal static class RestSamples
{
    /// <summary>Routes whose sample need not succeed: they are not implemented, or need an id that only an answer gives.</summary>
    public static readonly string[] MayFail =
    [
        "collections/struct_fields/add", "file_resources/add", "file_resources/remove", "file_resources/list", "quotacenter/describe",
        "jobs/import/describe", "jobs/import/get_progress", "jobs/snapshot/describe",
        "collections/alter_function", "collections/drop_function", "collections/add_function", "subscriptions/acknowledge",
    ];

    private const string Rich = """ "collectionName": "rich" """;
    private const string Quick = """ "collectionName": "quick" """;

    private const string Function = """
        "function": {"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["terms"], "params": {}}
        """;

    private const string Rows = """
        "partitionName": "_default", "data": [{"id": 1, "v": [1, 2], "half": [1, 2], "bits": [7], "sparse": {"3": 0.5}, "text": "red fox",
          "n": 3, "f": 0.5, "doc": {"a": 1}, "tags": ["x"], "at": "2026-01-01T00:00:00Z", "place": "POINT (1 2)", "extra": [true],
          "parts": [{"page": 1, "e": [1, 2]}]}]
        """;

    private const string Hybrid = """
        "search": [{"annsField": "v", "data": [[1, 2]], "limit": 2, "filter": "n > {n}", "exprParams": {"n": 0}, "params": {"ef": 9}},
          {"annsField": "terms", "data": ["fox"]}, {"annsField": "sparse", "data": [{"indices": [3], "values": [1]}]}],
        "rerank": {"strategy": "weighted", "params": {"weights": [0.5, 0.2, 0.3], "norm_score": true}}, "limit": 2, "offset": 0,
        "filter": "id > {id}", "exprParams": {"id": 0}
        """;

    private const string Config = """
        {"requests": {"node_num": 0}, "limits": {"node_num": 0}, "transfer_from": [{"resource_group": "__default_resource_group"}],
         "node_filter": {"node_labels": {"zone": "east"}}}
        """;

    /// <summary>Version 2 routes that share a sample are separated by spaces. The sample is the members of the body.</summary>
    public static readonly (string Routes, string Members)[] V2 =
    [
        ("databases/create databases/alter databases/alter_properties",
            """ "dbName": "db", "properties": {"database.max.collections": 5} """),
        ("databases/drop_properties", """ "dbName": "db", "propertyKeys": ["a"] """),
        ("databases/list databases/describe databases/drop", """ "dbName": "db" """),
        ("collections/create", Quick + """
            , "dimension": 2, "idType": "VarChar", "metricType": "L2", "autoID": false, "vectorFieldName": "v", "description": "d",
            "params": {"max_length": 9, "shardsNum": 1, "consistencyLevel": "Strong", "ttlSeconds": 900, "enableDynamicField": true}
            """),
        ("collections/create", Rich + """
            , "params": {"consistencyLevel": "Strong"}, "schema": {"enableDynamicField": true, "fields": [
              {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
              {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
              {"fieldName": "half", "dataType": "Float16Vector", "elementTypeParams": {"dim": 2}},
              {"fieldName": "bits", "dataType": "BinaryVector", "elementTypeParams": {"dim": 8}},
              {"fieldName": "sparse", "dataType": "SparseFloatVector"}, {"fieldName": "terms", "dataType": "SparseFloatVector"},
              {"fieldName": "text", "dataType": "VarChar",
               "elementTypeParams": {"max_length": 99, "enable_analyzer": true, "analyzer_params": {"type": "english"}}},
              {"fieldName": "n", "dataType": "Int8", "defaultValue": 1}, {"fieldName": "f", "dataType": "Float", "defaultValue": 1.5},
              {"fieldName": "doc", "dataType": "JSON", "nullable": true},
              {"fieldName": "at", "dataType": "Timestamptz", "defaultValue": "2026-01-01T00:00:00Z"},
              {"fieldName": "place", "dataType": "Geometry", "defaultValue": "POINT (0 0)"},
              {"fieldName": "tags", "dataType": "Array", "elementDataType": "VarChar",
               "elementTypeParams": {"max_capacity": 9, "max_length": 9}}],
              "structArrayFields": [{"name": "parts", "typeParams": {"max_capacity": 4}, "fields": [
                {"fieldName": "page", "dataType": "Int32"},
                {"fieldName": "e", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]}],
              "functions": [{"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["terms"]}]}
            """),
        ("collections/create", """
            "collectionName": "described", "collectionID": 1, "autoId": false, "aliases": [], "load": "LoadStateNotLoad", "fields": [
              {"name": "id", "id": 100, "type": "Int64", "primaryKey": true},
              {"name": "n", "type": "Int8", "defaultValue": {"Data": {"IntData": 1}}},
              {"name": "v", "type": "FloatVector", "params": [{"key": "dim", "value": "2"}]}], "partitionNames": ["_default", "p"],
            "indexes": [{"fieldName": "v", "indexType": "IVF_PQ", "params": {"m": "2"}}], "properties": [{"key": "a", "value": "b"}]
            """),
        ("subscriptions/list", Rich),
        ("subscriptions/acknowledge", Rich + """, "subscriptionName": "s", "token": "mm1B2Q" """),
        ("subscriptions/drop", Rich + """, "subscriptionName": "s" """),
        ("indexes/create", Rich + """
            , "indexParams": [{"fieldName": "v", "indexName": "v", "indexType": "HNSW", "metricType": "L2", "params": {"M": 8}},
              {"fieldName": "half"}, {"fieldName": "bits"}, {"fieldName": "sparse"}, {"fieldName": "terms"}, {"fieldName": "parts[e]"},
              {"fieldName": "doc", "params": {"json_path": "doc['a']", "json_cast_type": "double"}}]
            """),
        ("indexes/list", Rich),
        ("indexes/describe", Rich + """, "indexName": "v" """),
        ("indexes/alter_properties", Rich + """, "indexName": "v", "properties": {"mmap.enabled": true} """),
        ("indexes/drop_properties", Rich + """, "indexName": "doc/a", "propertyKeys": ["mmap.enabled"] """),
        ("indexes/drop", Rich + """, "indexName": "doc/a" """),
        ("collections/load collections/refresh_load collections/list collections/has collections/describe collections/get_stats", Rich),
        ("entities/insert", Rich + "," + Rows),
        ("entities/upsert", Rich + "," + Rows + """, "partialUpdate": true, "fieldOps": [{"fieldName": "n", "op": "REPLACE"}] """),
        ("entities/get", Rich + """, "id": [1], "filter": "n > 0", "guaranteeTimestamp": "9", "partitionNames": ["_default"] """),
        ("entities/query", Rich + """
            , "filter": "id in {ids} and doc['a'] != {s}", "exprParams": {"ids": [1], "s": "x"}, "limit": 5, "offset": 0,
            "outputFields": ["extra", "parts", "at"], "orderByFields": ["n:desc"], "timeFields": "year", "consistencyLevel": "Strong"
            """),
        ("entities/search", Rich + """
            , "annsField": "v", "data": [[1, 2]], "limit": 2, "offset": 0, "groupingField": "doc['a']", "groupSize": 2,
            "strictGroupSize": true, "searchParams": {"metricType": "L2", "params": {"ef": 9, "radius": 9, "range_filter": 0}}
            """),
        ("entities/search", Rich + """
            , "annsField": "half", "ids": [1], "functionScore": {"functions": [{"name": "d", "type": "Rerank", "inputFieldNames": ["n"],
              "params": {"reranker": "decay", "function": "gauss", "origin": 0, "scale": 9}}]}
            """),
        ("entities/search", Rich + """, "annsField": "parts[e]", "data": [[[1, 2]]] """),
        ("entities/hybrid_search entities/advanced_search", Rich + "," + Hybrid),
        ("entities/delete", Rich + """, "filter": "id == {id}", "exprParams": {"id": 7} """),
        ("collections/flush partitions/list aliases/list jobs/import/list snapshots/list jobs/snapshot/list", Quick),
        ("collections/compact", Quick + """, "isClustering": false """),
        ("collections/get_compaction_state", """ "jobID": 1 """),
        ("segments/describe", Quick + """, "segmentIDs": [] """),
        ("collections/alter_properties", Quick + """, "properties": {"collection.ttl.seconds": 900, "timezone": "UTC"} """),
        ("collections/drop_properties", Quick + """, "propertyKeys": ["collection.ttl.seconds"] """),
        ("collections/fields/add collections/struct_fields/add", Quick + """
            , "schema": {"fieldName": "s", "dataType": "VarChar", "nullable": true, "elementTypeParams": {"max_length": 9}}
            """),
        ("collections/fields/alter_properties", Quick + """, "fieldName": "s", "fieldParams": {"max_length": 20} """),
        ("partitions/create partitions/has partitions/get_stats", Quick + """, "partitionName": "p" """),
        ("partitions/load collections/get_load_state partitions/release", Quick + """, "partitionNames": ["p"] """),
        ("partitions/drop", Quick + """, "partitionName": "p" """),
        ("aliases/create aliases/alter aliases/describe aliases/drop", Quick + """, "aliasName": "nick" """),
        ("jobs/import/create", Quick + """, "files": [["a.csv"]], "options": {"sep": ";", "timeout": "9s"} """),
        ("jobs/import/describe jobs/import/get_progress jobs/snapshot/describe", """ "jobId": "1" """),
        ("snapshots/create snapshots/describe", Quick + """, "snapshotName": "s", "description": "d" """),
        ("snapshots/restore", """ "snapshotName": "s", "sourceCollectionName": "quick", "targetCollectionName": "fork" """),
        ("snapshots/drop", Quick + """, "snapshotName": "s" """),
        ("snapshots/create", Quick + """, "snapshotName": "pinned" """),
        ("snapshots/pin", Quick + """, "snapshotName": "pinned", "ttlSeconds": 9 """),
        ("snapshots/unpin", """ "pinId": "1" """),
        ("common/run_analyzer", """ "text": ["red foxes"], "analyzerParams": {"type": "english"}, "withDetail": true, "withHash": true """),
        ("users/list roles/list privilege_groups/list resource_groups/list", """ "dbName": "default" """),
        ("users/create users/describe", """ "userName": "ann", "password": "secret1" """),
        ("users/update_password", """ "userName": "ann", "description": "d" """),
        ("roles/create roles/alter roles/describe", """ "roleName": "reader", "description": "d" """),
        ("users/grant_role users/revoke_role", """ "userName": "ann", "roleName": "reader" """),
        ("users/drop", """ "userName": "ann" """),
        ("roles/grant_privilege roles/revoke_privilege", """
            "roleName": "reader", "objectType": "Collection", "objectName": "*", "privilege": "Search"
            """),
        ("roles/grant_privilege_v2 roles/revoke_privilege_v2", Quick + """, "roleName": "reader", "privilege": "Query" """),
        ("roles/create roles/drop", """ "roleName": "other" """),
        ("privilege_groups/create", """ "privilegeGroupName": "g" """),
        ("privilege_groups/add_privileges_to_group privilege_groups/remove_privileges_from_group",
            """ "privilegeGroupName": "g", "privileges": ["Query"] """),
        ("privilege_groups/drop", """ "privilegeGroupName": "g" """),
        ("resource_groups/create", """ "name": "rg", "config": """ + Config),
        ("resource_groups/describe", """ "name": "rg" """),
        ("resource_groups/alter", """ "resource_groups": {"rg": """ + Config + "}"),
        ("resource_groups/transfer_replica", Quick + """
            , "sourceRgName": "__default_resource_group", "targetRgName": "rg", "replicaNum": 1
            """),
        ("resource_groups/drop", """ "name": "other" """),
        ("file_resources/add file_resources/remove file_resources/list quotacenter/describe", """ "name": "f" """),
        ("collections/truncate collections/release", Rich),
        ("collections/alter_function", Rich + """, "functionName": "bm25", """ + Function),
        ("collections/drop_function", Rich + """, "functionName": "bm25" """),
        ("collections/add_function", Rich + "," + Function),
        ("collections/rename", Quick + """, "newCollectionName": "renamed", "newDbName": "default" """),
        ("collections/drop", Rich),
    ];

    public static readonly (string Routes, string Members)[] V1 =
    [
        ("collections/create",
            """ "collectionName": "old", "dimension": 2, "metricType": "L2", "primaryField": "id", "vectorField": "v" """),
        ("insert", """ "collectionName": "old", "data": {"v": [1, 2], "a": 1} """),
        ("upsert", """ "collectionName": "old", "data": [{"id": 1, "v": [1, 2]}] """),
        ("search", """ "collectionName": "old", "vector": [1, 2], "limit": 2, "params": {"radius": 9} """),
        ("query", """ "collectionName": "old", "filter": "id > 0", "outputFields": ["a"] """),
        ("get delete", """ "collectionName": "old", "id": [1] """),
        ("collections/drop", """ "collectionName": "old" """),
    ];
}
