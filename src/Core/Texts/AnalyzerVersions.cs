namespace MiniMilvus.Core.Texts;

/// <summary>
/// Token hashes are stored with each row, so the tokens of a field must never change. Any change to an analyzer's output, including
/// one caused by a library upgrade, requires a new version.
/// </summary>
public static class AnalyzerVersions
{
    /// <summary>The type parameter that selects a version. DescribeCollection reports it unless the version is current.</summary>
    public const string Parameter = "analyzer_version";

    /// <summary>The version of fields that record none. Implemented in Core.</summary>
    public const int First = 1;

    /// <summary>Milvus's analyzers. Implemented in the Analysis project, like later versions.</summary>
    public const int Second = 2;

    /// <summary>Adds Unicode normalization, case folding and <see cref="PhraseRules"/>.</summary>
    public const int Third = 3;

    /// <summary>A field that names no analyzer splits scripts without spaces into n-grams.</summary>
    public const int Fourth = 4;

    /// <summary>The same tokens, but the text index has the positions of character pairs, which phrases without slop compare.</summary>
    public const int Fifth = 5;

    /// <summary>The version of new fields.</summary>
    public const int Current = Fifth;
}
