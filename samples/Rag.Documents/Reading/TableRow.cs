namespace MiniMilvus.Rag.Reading;

/// <param name="Line">Where the row begins in its file: the number that a spreadsheet shows beside it.</param>
internal sealed record TableRow(string[] Cells, int? Line = null, int? Page = null)
{
    /// <summary>The row's offset in the source text, if <see cref="Line"/> does not determine it.</summary>
    public int? Offset { get; init; }

    /// <summary>The row's line, if spaces follow its separators but not those of the rows below it.</summary>
    public string? Prose { get; init; }

    /// <summary>The cells with the marks of <see cref="HiddenText"/>, or null if nothing is hidden.</summary>
    public string[]? Marked { get; init; }

    public int Filled => Cells.Count(c => !string.IsNullOrWhiteSpace(c));

    /// <summary>Moves the marks out of the cells, so that a table's structure does not depend on what is hidden.</summary>
    public TableRow Unmarked() =>
        Cells.Any(HiddenText.IsIn) ? this with { Cells = Array.ConvertAll(Cells, HiddenText.Revealed), Marked = Cells } : this;
}

/// <summary>What is known of a table before its rows are looked at.</summary>
internal enum TableShape
{
    Unknown,

    /// <summary>The export of a spreadsheet or a program: it nearly always begins with the names of its columns.</summary>
    Export,

    /// <summary>Its first whole row names the columns.</summary>
    NamedColumns,

    /// <summary>Its first column names the rows.</summary>
    NamedRows,
}
