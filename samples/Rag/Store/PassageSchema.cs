using MiniMilvus.Client;

namespace MiniMilvus.Rag.Store;

/// <summary>The columns of a collection of passages, and the names that tie a collection to its embedding model.</summary>
internal static class PassageSchema
{
    public const string Id = "id";
    public const string Source = "source";
    public const string Path = "path";
    public const string FileHash = "file_hash";
    public const string Kind = "kind";
    public const string Heading = "heading";
    public const string Ordinal = "ordinal";
    public const string FilePassages = "file_passages";
    public const string Start = "start";
    public const string Text = "text";
    public const string Blocks = "blocks";
    public const string Units = "units";
    public const string Vector = "vector";

    /// <summary>False while <see cref="Vector"/> is a placeholder. No filter could find a null vector.</summary>
    public const string HasVector = "has_vector";

    /// <summary>The file's modification time in Unix seconds; 0 for other rows, and for a migrated file until it is read again.</summary>
    public const string Modified = "modified";

    /// <summary>The file's front matter: a JSON object of string arrays, all in lower case.</summary>
    public const string Properties = "properties";

    /// <summary>The stems of the passage, its headings and its path, separated by spaces. See <see cref="PassageTerms"/>.</summary>
    public const string Terms = "terms";

    /// <summary>The sparse vector that the database's BM25 function derives from <see cref="Terms"/>.</summary>
    public const string Words = "words";

    public const string DocumentKind = "document";
    public const string NoteKind = "note";
    public const string SourceKind = "source";
    public const string MarkerKind = "marker";

    /// <summary>The source of the rows that hide a version of a file. Their text is the file's source.</summary>
    public const string MarkersSource = "(markers)";

    /// <summary>The source of the rows that describe sources. It is never searched.</summary>
    public const string SourcesSource = "(sources)";

    public const int TextBytesMax = 65_535;

    private const string ModelMark = "model=";
    private const string LayoutMark = "passages 3; ", PreviousLayoutMark = "passages 2; ";

    public static readonly string[] PassageFields = [Id, Source, Path, Heading, Ordinal, Start, Text, Blocks, Units, Vector, HasVector];

    /// <summary>The fields needed to copy a row; the others are derived from them.</summary>
    public static readonly string[] StoredFields = [.. PassageFields, FileHash, Kind, FilePassages, Modified, Properties];

    private static readonly Dictionary<string, object> Analyzer = new(StringComparer.Ordinal) { ["tokenizer"] = "whitespace" };

    public static CollectionSchema For(int dimension, string modelHash)
    {
        var schema = new CollectionSchema { Description = $"{LayoutMark}{ModelMark}{modelHash}", Fields = Columns(dimension) };
        schema.Functions.Add(FunctionSchema.CreateBm25("bm25", Terms, Words));
        return schema;
    }

    /// <summary>False for collections of earlier versions that have no BM25 function, or analyzed all text as English.</summary>
    public static bool HasWords(CollectionSchema schema) => schema.Functions.Any(f => f.InputFieldNames.Contains(Terms));

    /// <summary>The name depends on the model, so that another model fills a new collection.</summary>
    /// <param name="after">The collection being replaced, if any.</param>
    public static string CollectionName(string alias, string modelHash, string? after) =>
        $"{alias}_{PassageStore.HashOf($"{LayoutMark}{modelHash}{after}")[..12]}";

    public static bool IsVersionOf(string alias, string collection) =>
        collection.Length == alias.Length + 13 && collection.StartsWith(alias + "_", StringComparison.Ordinal)
        && collection.Skip(alias.Length + 1).All(char.IsAsciiHexDigitLower);

    public static bool HasLayout(string description) => description.StartsWith(LayoutMark, StringComparison.Ordinal);

    public static bool HasModel(string description, string modelHash) =>
        description.EndsWith(ModelMark + modelHash, StringComparison.Ordinal);

    /// <summary>Whether a collection's rows can be copied. The previous layout only lacks columns that have defaults.</summary>
    public static bool CanCopy(string description) =>
        HasLayout(description) || description.StartsWith(PreviousLayoutMark, StringComparison.Ordinal);

    private static List<FieldSchema> Columns(int dimension) =>
    [
        FieldSchema.CreateVarchar(Id, 64, isPrimaryKey: true),
        FieldSchema.CreateVarchar(Source, 128),
        FieldSchema.CreateVarchar(Path, 4096),
        FieldSchema.CreateVarchar(FileHash, 64),
        FieldSchema.CreateVarchar(Kind, 16),
        FieldSchema.CreateVarchar(Heading, 4096),
        FieldSchema.Create<long>(Ordinal),
        FieldSchema.Create<long>(FilePassages),
        FieldSchema.Create<long>(Start),
        FieldSchema.CreateVarchar(Text, TextBytesMax),
        FieldSchema.CreateVarchar(Blocks, TextBytesMax),
        FieldSchema.CreateVarchar(Units, TextBytesMax),
        FieldSchema.CreateFloatVector(Vector, dimension),
        FieldSchema.Create<bool>(HasVector),
        FieldSchema.Create<long>(Modified),
        FieldSchema.CreateJson(Properties),
        FieldSchema.CreateVarchar(Terms, TextBytesMax, enableAnalyzer: true, analyzerParams: Analyzer),
        FieldSchema.CreateSparseFloatVector(Words),
    ];
}
