using MiniMilvus.Core;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>
/// Which rows of a segment have a value in a field that may be null. Each look goes on from what the last one found, so that a search pays
/// for new rows only. Any number of threads may ask.
/// </summary>
internal sealed class PresentRows(FieldId field)
{
    private State _state = new(0, null);

    /// <summary>Among the first rows; null = all of them.</summary>
    public BitSet? Of(Segment segment, int rows)
    {
        var state = Volatile.Read(ref _state);
        if (state.Rows < rows)
        {
            state = Extend(segment, state, rows);
            Volatile.Write(ref _state, state);
        }

        return state.Present is not { } present || state.Rows == rows
            ? state.Present
            : BitSet.FromWords(present.Words[..ColumnPredicate.WordsFor(rows)], rows);
    }

    private State Extend(Segment segment, State known, int rows)
    {
        var present = known.Present?.Extend(rows, true);
        foreach (var run in segment.Runs(rows))
        {
            if (run.FirstRow + run.Rows <= known.Rows)
            {
                continue;
            }

            var column = run.Find(field);
            for (var row = Math.Max(run.FirstRow, known.Rows); column?.Valid is not null && row < run.FirstRow + run.Rows; row++)
            {
                if (column.IsNull(row - run.FirstRow))
                {
                    (present ??= new BitSet(rows, true)).Set(row, false);
                }
            }

            if (column is null)
            {
                (present ??= new BitSet(rows, true)).SetRange(run.FirstRow, run.Rows, false); // Older than the field.
            }
        }

        return new State(rows, present);
    }

    /// <param name="Rows">So many are known.</param>
    /// <param name="Present">Null = all of them.</param>
    private sealed record State(int Rows, BitSet? Present);
}
