namespace MiniMilvus.Proxy.Compatibility;

internal static partial class CompatibilityTable
{
    private const string MemoryHint = "Stored and returned. Milvus uses them to manage memory.";
    private const string Quota = "Stored and returned, but **not enforced**: no request is throttled or denied because of a quota.";
    private const string Encryption = "The server does not encrypt data; encrypt the disk or the bucket.";
    private const string Warmup = "warmup.scalarField warmup.scalarIndex warmup.vectorField warmup.vectorIndex";

    /// <summary>The keys of the key-value lists in those messages. Keys that Milvus does not define are accepted, as in Milvus.</summary>
    public static IReadOnlyList<CompatibilityRule> Parameters { get; } =
    [
        Applied(CollectionProperty, "collection.ttl.seconds collection.autocompaction.enabled collection.replica.number "
            + "collection.resource_groups partitionkey.isolation allow_insert_auto_id consistency_level timezone"),
        Applied(CollectionProperty, "collection.timezone", "Another name for `timezone`."),
        Applied(CollectionProperty, "collection.description", "When a collection is altered."),
        Applied(CollectionProperty, "dynamicfield.enabled", "Must agree with the schema: the dynamic field cannot be added later."),
        NoEffect(CollectionProperty, $"mmap.enabled lazyload.enabled load_priority indexoffsetcache.enabled {Warmup}", MemoryHint),
        NoEffect(CollectionProperty, "collection.insertRate.max.mb collection.insertRate.min.mb collection.upsertRate.max.mb "
            + "collection.upsertRate.min.mb collection.deleteRate.max.mb collection.deleteRate.min.mb collection.bulkLoadRate.max.mb "
            + "collection.bulkLoadRate.min.mb collection.queryRate.max.qps collection.queryRate.min.qps collection.searchRate.max.vps "
            + "collection.searchRate.min.vps collection.diskProtection.diskQuota.mb partition.diskProtection.diskQuota.mb", Quota),
        NoEffect(CollectionProperty, "collection.function.allowInsertNonBM25FunctionOutputs disable_func_runtime_check",
            "BM25 is the only function."),
        NoEffect(CollectionProperty, "query_mode", "Milvus raises its limit on `topk`; here a larger `topk` is an error."),
        Rejected(CollectionProperty, "ttl_field", "Use `collection.ttl.seconds`."),
        Rejected(CollectionProperty, "namespace.enabled", "Use a partition key."),
        Rejected(CollectionProperty, "cipher.enabled cipher.key", Encryption),

        Applied(DatabaseProperty, "database.replica.number database.resource_groups database.max.collections timezone "
            + "database.force.deny.writing database.force.deny.reading database.force.deny.ddl database.force.deny.collectionDDL "
            + "database.force.deny.partitionDDL database.force.deny.index database.force.deny.flush database.force.deny.compaction"),
        Applied(DatabaseProperty, "database.timezone", "Another name for `timezone`."),
        NoEffect(DatabaseProperty, "database.diskQuota.mb", Quota),
        Rejected(DatabaseProperty, "cipher.enabled cipher.key", Encryption),

        Applied(TypeParameter, "dim max_length max_capacity enable_analyzer analyzer_params multi_analyzer_params enable_match"),
        Applied(TypeParameter, "field.description", "When a field is altered."),
        Applied(TypeParameter, "field.skipLoad", "Like leaving the field out of `load_fields`."),
        Applied(TypeParameter, "analyzer_version", "Specific to MiniMilvus: see [full-text search](full-text-search.md)."),
        NoEffect(TypeParameter, $"mmap.enabled mmap_enabled warmup {Warmup}", MemoryHint),

        Applied(AnalyzerOption, "type tokenizer filter stop_words dict mode hmm max language word_list analyzers by_field alias",
            "See [analyzers](full-text-search.md#analyzers). Unlike other unknown keys, an unknown analyzer option is rejected."),
        Rejected(AnalyzerOption, "extra_dict_file stop_words_file word_list_file", "Give the words inline."),
        Applied(Tokenizer, "standard whitespace icu jieba"),
        Rejected(Tokenizer, "lindera language_identifier grpc", "For Japanese, use `icu`; for several languages, `multi_analyzer_params`."),
        Applied(TokenFilter,
            "lowercase asciifolding alphanumonly cncharonly cnalphanumonly removepunct length stop stemmer decompounder"),
        Rejected(TokenFilter, "regex synonym", "Not implemented."),

        Applied(IndexType, "FLAT BIN_FLAT BIN_IVF_FLAT", "Exact scan."),
        Applied(IndexType, "AUTOINDEX HNSW HNSW_PQ HNSW_PRQ DISKANN",
            "An HNSW graph of quantized vectors; results are ranked at full precision."),
        Applied(IndexType, "HNSW_SQ", "An HNSW graph of int8 vectors."),
        Applied(IndexType, "IVF_FLAT IVF_SQ8 IVF_PQ IVF_RABITQ SCANN", "Inverted lists of full-precision vectors."),
        Applied(IndexType, "SPARSE_INVERTED_INDEX SPARSE_WAND", "Exact search of an inverted index."),
        Applied(IndexType, "INVERTED STL_SORT TRIE BITMAP NGRAM RTREE", "The index structure never changes a result."),
        Rejected(IndexType, "AISAQ MINHASH_LSH GPU_CAGRA GPU_IVF_FLAT GPU_IVF_PQ GPU_BRUTE_FORCE", "Not implemented."),

        Applied(IndexParameter, "index_type metric_type params M efConstruction nlist sq_type bm25_k1 bm25_b json_path json_cast_type"),
        NoEffect(IndexParameter, "m nbits nrq sub_dim refine refine_type with_raw_data max_degree search_list_size "
            + "pq_code_budget_gb_ratio search_cache_budget_gb_ratio", "They tune quantizers and disk layouts that are not used here."),
        NoEffect(IndexParameter, "drop_ratio_build inverted_index_algo", "Sparse search is exact."),
        NoEffect(IndexParameter, "min_gram max_gram bitmap_cardinality_limit", "The index structure never changes a result."),
        NoEffect(IndexParameter, $"mmap.enabled indexoffsetcache.enabled warmup {Warmup}", MemoryHint),
        Applied(IndexParameter, "json_cast_function", "`STRING_TO_DOUBLE`."),

        Applied(SearchParameter, "anns_field topk limit offset metric_type params round_decimal ignore_growing radius range_filter "
            + "group_by_field group_size strict_group_size order_by_fields order_by analyzer_name timezone time_fields collection_id"),
        Applied(SearchParameter, "json_path json_type strict_cast", "For grouping by a JSON path."),
        Applied(SearchParameter, "iterator search_iter_v2 search_iter_batch_size search_iter_last_bound search_iter_id"),
        Applied(SearchParameter, "ef search_list nprobe", "They trade speed for recall."),
        NoEffect(SearchParameter, "refine_k reorder_k rbq_bits_query beam_width_ratio max_empty_result_buckets level",
            "They tune quantizers and disk layouts that are not used here."),
        NoEffect(SearchParameter, "drop_ratio_search dim_max_score_ratio", "Sparse search is exact."),
        NoEffect(SearchParameter, "hints page_retain_order expr_use_json_stats", "The server chooses how to evaluate a search."),
        NoEffect(SearchParameter, "graceful_time", "Milvus also takes it from the server's settings only."),
        Rejected(SearchParameter, "group_by_fields", "Use one `group_by_field`."),

        Applied(RankParameter, "strategy params limit offset round_decimal group_by_field group_size strict_group_size rank_group_scorer "
            + "json_path json_type strict_cast timezone time_fields"),
        Rejected(RankParameter, "order_by_fields group_by_fields", "Not implemented for hybrid searches."),

        Applied(QueryParameter, "limit offset ignore_growing iterator order_by_fields timezone time_fields collection_id"),
        NoEffect(QueryParameter, "reduce_stop_for_best batch_size", "A page always has `limit` rows if that many match."),
        NoEffect(QueryParameter, "expr_use_json_stats", "The server chooses how to evaluate a filter."),
        Rejected(QueryParameter, "group_by_fields", "Aggregation is not implemented."),

        Applied(RerankerParameter, "reranker", "`rrf`, `weighted`, `decay` or `boost`. `model` is rejected: the server calls no models."),
        Applied(RerankerParameter, "k weights norm_score function origin scale offset decay score_mode filter weight random_score "
            + "boost_mode function_mode"),

        Applied(HighlighterParameter,
            "highlight_search_text highlight_query queries pre_tags post_tags fragment_offset fragment_size num_of_fragments"),

        Applied(ImportOption, "timeout sep nullkey"),
        Applied(ImportOption, "decimal", "Specific to MiniMilvus: see [numbers in text](import.md#numbers-in-text)."),
        Applied(ImportOption, "quote escape", "Specific to MiniMilvus: see [quoting](import.md#quoting)."),
        Applied(ImportOption, "skip_columns", "Specific to MiniMilvus. Milvus skips [columns](import.md#columns) without a field unasked."),
        NoEffect(ImportOption, "skip_disk_quota_check", "There is no disk quota."),
        Rejected(ImportOption, "backup l0_import start_ts end_ts storage_version", "Milvus's binlog files cannot be imported."),
    ];
}
