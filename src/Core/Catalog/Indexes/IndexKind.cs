using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Milvus's index types: which parameters each takes, within which bounds, and what serves it here. Every type answers at least as
/// precisely as it is asked to: lists hold whole vectors, DiskANN is a graph in memory, and a scalar quantiser of 16 bits keeps the floats.
/// </summary>
/// <param name="M">Of a graph, as given.</param>
/// <param name="EfConstruction">Of a graph, as given.</param>
/// <param name="Lists">How many, as given (nlist).</param>
public sealed record IndexKind(IndexStructure Structure, int? M = null, int? EfConstruction = null, int? Lists = null)
{
    public const string Auto = "AUTOINDEX";
    public const string Ngram = "NGRAM";
    private const string RTree = "RTREE";
    private const int IntMax = int.MaxValue;

    private static readonly string[] s_scalarTypes = [Auto, Ngram, "INVERTED", "STL_SORT", "TRIE", "BITMAP"];
    private static readonly string[] s_sparseAlgorithms = ["TAAT_NAIVE", "DAAT_WAND", "DAAT_MAXSCORE"];

    /// <summary>Checks what was asked for on a field. Throws Invalid in Milvus's words.</summary>
    /// <param name="type">In capitals; AUTOINDEX where none was given.</param>
    public static IndexKind Of(FieldSchema field, string type, IndexParams given)
    {
        if (field.WireType is DataType.Geometry or DataType.Timestamptz || type == RTree)
        {
            var own = field.WireType switch { DataType.Geometry => RTree, DataType.Timestamptz => "STL_SORT", _ => null };
            return type == Auto || type == own
                ? new IndexKind(IndexStructure.Scan)
                : throw IndexParams.Refused(
                    $"index {type} is not supported on {field.WireType} field{(own is null ? "" : $": expected {own}")}");
        }

        if (!field.IsVector)
        {
            return s_scalarTypes.Contains(type)
                ? new IndexKind(IndexStructure.Scan)
                : throw (VectorTypes.Concat(SparseTypes).Concat(BinaryTypes).Contains(type)
                    ? IndexParams.Refused($"index {type} only supports vector data type")
                    : Unknown(type));
        }

        if (field.IsVectorList)
        {
            return OfVectors(field, type, given) with { Structure = IndexStructure.Scan };
        }

        if (field.Type == DataType.BinaryVector)
        {
            _ = given.Integer("nlist", 1, 65536);
            return type == Auto || BinaryTypes.Contains(type)
                ? new IndexKind(IndexStructure.Scan)
                : throw IndexParams.Refused(
                    $"index {type} is not supported on {field.Type} field: expected {string.Join(" or ", BinaryTypes)}");
        }

        if (field.Type == DataType.SparseFloatVector)
        {
            _ = (Bm25Weights.Of(given), given.Number("drop_ratio_build", 0, 1));
            if (given.Text("inverted_index_algo") is { } algorithm && !s_sparseAlgorithms.Contains(algorithm))
            {
                throw IndexParams.Refused($"sparse inverted index algo {algorithm} not found or not supported, "
                    + $"supported: [{string.Join(' ', s_sparseAlgorithms)}]");
            }

            return type == Auto || SparseTypes.Contains(type)
                ? new IndexKind(IndexStructure.Scan)
                : throw IndexParams.Refused(
                    $"index {type} is not supported on {field.Type} field: expected {string.Join(" or ", SparseTypes)}");
        }

        return OfVectors(field, type, given);
    }

    private static IndexKind OfVectors(FieldSchema field, string type, IndexParams given)
    {
        if (!VectorTypes.Contains(type))
        {
            throw s_scalarTypes.Concat(SparseTypes).Concat(BinaryTypes).Contains(type)
                ? IndexParams.Refused($"index {type} is not supported on {field.WireType} field")
                : Unknown(type);
        }

        return type switch
        {
            "FLAT" => new IndexKind(IndexStructure.Scan),
            Auto => new IndexKind(IndexStructure.Graph),
            "HNSW" => Graph(given, IndexStructure.Graph),
            "HNSW_SQ" => Graph(Quantized(given), IndexStructure.Graph),
            "HNSW_PQ" or "HNSW_PRQ" => Graph(given, IndexStructure.Graph),
            "IVF_FLAT" or "IVF_SQ8" => InLists(given),
            "IVF_RABITQ" => InLists(Refined(given, "sq6, sq8, fp16, bf16, fp32, flat")),
            "IVF_PQ" => Quantised(field, given),
            "SCANN" => Scanned(field, given),
            _ => new IndexKind(IndexStructure.Graph),
        };
    }

    /// <summary>
    /// Of an index that was taken already, perhaps by a release that knew fewer types or bounds: what is refused today counts as not given,
    /// and a type that is not known for the field as a scan, so that no record keeps its collection from being served.
    /// </summary>
    public static IndexKind Of(FieldSchema field, IndexRecord index)
    {
        var type = index.IndexType.ToUpperInvariant();
        foreach (var of in new Func<IndexKind>[]
        {
            () => Of(field, type, IndexParams.Of(index.Params)), () => Of(field, type, IndexParams.None)
        })
        {
            try
            {
                return of();
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
            {
                // Without its parameters then.
            }
        }

        return new IndexKind(IndexStructure.Scan);
    }

    /// <summary>For binary vectors, which are scanned whatever the type.</summary>
    public static IReadOnlyList<string> BinaryTypes { get; } = ["BIN_FLAT", "BIN_IVF_FLAT"];

    /// <summary>For sparse vectors, which get the same inverted index whatever the type.</summary>
    public static IReadOnlyList<string> SparseTypes { get; } = ["SPARSE_INVERTED_INDEX", "SPARSE_WAND"];

    /// <summary>Types that Milvus has for vectors and this server takes.</summary>
    public static IReadOnlyList<string> VectorTypes { get; } = [Auto, "FLAT", "HNSW", "HNSW_SQ", "HNSW_PQ", "IVF_FLAT", "IVF_SQ8", "IVF_PQ",
        "SCANN", "DISKANN", "HNSW_PRQ", "IVF_RABITQ"];

    private static IndexKind Graph(IndexParams given, IndexStructure structure) =>
        new(structure, given.Integer("M", 2, 2048), given.Integer("efConstruction", 1, IntMax));

    private static IndexKind InLists(IndexParams given) => new(IndexStructure.Lists, Lists: given.Integer("nlist", 1, 65536));

    private static IndexKind Quantised(FieldSchema field, IndexParams given)
    {
        _ = given.Integer("nbits", 1, 24);
        return given.Integer("m", 1, 65536) is not { } m || field.Dim % m == 0
            ? InLists(given)
            : throw IndexParams.Refused(
                $"The dimension of a vector (dim) should be a multiple of the number of subquantizers (m). Dimension: {field.Dim}, m: {m}");
    }

    private static IndexKind Scanned(FieldSchema field, IndexParams given) =>
        given.Integer("sub_dim", 1, 65536) is not { } part || field.Dim % part == 0
            ? InLists(given)
            : throw IndexParams.Refused(
                $"The dimension of a vector (dim) should be a multiple of sub_dim. Dimension:{field.Dim}, sub_dim:{part}");

    /// <summary>Validates the refinement parameters, which do not change the structure.</summary>
    private static IndexParams Refined(IndexParams given, string types)
    {
        _ = given.Flag("refine");
        return given.Text("refine_type") is not { } refine || types.Split(", ").Contains(refine, StringComparer.OrdinalIgnoreCase)
            ? given
            : throw IndexParams.Refused($"invalid refine type : {refine}, optional types are [{types}]");
    }

    private static IndexParams Quantized(IndexParams given)
    {
        Refined(given, "sq4u, sq6, sq8, fp16, bf16, fp32, flat");
        return given.Text("sq_type")?.ToUpperInvariant() is null or "SQ8" or "SQ6" or "SQ4U" or "BF16" or "FP16"
            ? given
            : throw IndexParams.Refused("invalid scalar quantizer type");
    }

    private static MiniMilvusException Unknown(string type) =>
        MiniMilvusException.Invalid($"invalid parameter[expected=valid index][actual=invalid index type: {type}]");
}
