namespace MiniMilvus.Freshness.Runbooks;

internal enum Operation
{
    Insert,
    Delete,
    Replace,
    Search,
    Rest,
    Kill,
    Freeze,
}

/// <summary>An operation on the keys from <paramref name="Start"/> up to, but excluding, <paramref name="End"/>.</summary>
internal sealed record Step(Operation Operation, int Start = 0, int End = 0)
{
    public int Number { get; init; }

    /// <summary>The row of the data set that the first key gets.</summary>
    public int FirstRow { get; init; } = Start;

    /// <summary>Rows per second; zero for as fast as possible.</summary>
    public double Rate { get; init; }

    /// <summary>The duration of a rest or a freeze.</summary>
    public double Seconds { get; init; }

    /// <summary>The delay of a kill or a freeze, in seconds.</summary>
    public double After { get; init; }

    /// <summary>Whether the step starts together with the previous one.</summary>
    public bool IsConcurrent { get; init; }

    /// <summary>If set, the step writes this many rows, and cycles through its keys in a random order.</summary>
    public int? RandomWrites { get; init; }

    public bool IsRowByRow { get; init; }

    public int Count => RandomWrites ?? End - Start;

    public int RowsNeeded => Math.Max(End, FirstRow + Count);

    public bool IsWrite => Operation is Operation.Insert or Operation.Delete or Operation.Replace;

    public bool IsFault => Operation is Operation.Kill or Operation.Freeze;

    /// <summary>Searches run in the background for this long.</summary>
    public double PlannedSeconds => Rate > 0 ? Count / Rate : After + Seconds;

    /// <summary>The key of each row that the step writes, in order.</summary>
    public IEnumerable<int> Keys()
    {
        int[] keys = [.. Enumerable.Range(Start, End - Start)];
        if (RandomWrites is not null)
        {
            new Random(Number).Shuffle(keys);
        }

        return Enumerable.Range(0, Count).Select(i => keys[i % keys.Length]);
    }

    /// <summary>Scales the boundaries instead of the lengths, so that adjacent ranges stay adjacent.</summary>
    public Step Scale(decimal factor)
    {
        var (start, end, endRow) = ((int)(Start * factor), (int)(End * factor), (int)((FirstRow + Count) * factor));
        return this with { Start = start, End = end, FirstRow = Math.Max(0, endRow - (end - start)) };
    }
}

internal sealed record Runbook(string Name, IReadOnlyList<Step> Steps)
{
    /// <summary>A burst counts the errors of searches instead of retrying them, and is reported by time instead of by round.</summary>
    public bool IsBurst { get; init; }

    public int KeyCount => Steps.Max(step => step.End);

    public int RowsNeeded => Steps.Max(step => step.RowsNeeded);

    public Runbook WithoutFaults() => this with
    {
        Steps = [.. Phases().SelectMany(phase => phase.Where(s => !s.IsFault).Select((step, i) => step with { IsConcurrent = i > 0 }))],
    };

    /// <summary>The groups of steps that run at the same time.</summary>
    public List<List<Step>> Phases()
    {
        var phases = new List<List<Step>>();
        foreach (var step in Steps)
        {
            if (!step.IsConcurrent || phases.Count == 0)
            {
                phases.Add([]);
            }

            phases[^1].Add(step);
        }

        return phases;
    }
}
