namespace MiniMilvus.Core.Query;

/// <summary>The elapsed time of a read by phase, and the rows that it scanned. The times add up to the total.</summary>
public readonly record struct ReadTimes(TimeSpan Total, TimeSpan Log, TimeSpan Loading, TimeSpan Filtering, TimeSpan Searching)
{
    /// <summary>Time on query nodes that sent no figures. If there is any, the phases and the row counts are lower bounds.</summary>
    public TimeSpan Unreported { get; init; }

    /// <summary>Rows that the filter tested without an index.</summary>
    public long FilteredRows { get; init; }

    /// <summary>Rows that were scored, once per query vector, or that a query visited in key order.</summary>
    public long SearchedRows { get; init; }

    /// <summary>Parsing, calls to the coordinator, retries, the network and merging.</summary>
    public TimeSpan Other => new(Math.Max(0, (Total - Log - Loading - Filtering - Searching - Unreported).Ticks));

    /// <summary>Multiplies the times, but not the rows.</summary>
    internal ReadTimes Scaled(double factor) => this with
    {
        Total = Total * factor,
        Log = Log * factor,
        Loading = Loading * factor,
        Filtering = Filtering * factor,
        Searching = Searching * factor,
        Unreported = Unreported * factor,
    };

    internal ReadTimes Plus(in ReadTimes other) =>
        new(Total + other.Total, Log + other.Log, Loading + other.Loading, Filtering + other.Filtering, Searching + other.Searching)
        {
            Unreported = Unreported + other.Unreported,
            FilteredRows = FilteredRows + other.FilteredRows,
            SearchedRows = SearchedRows + other.SearchedRows,
        };
}
