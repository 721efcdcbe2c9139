using MiniMilvus.Core;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.QueryNode.Segments;

/// <summary>Caches which rows have a value in a nullable field, so that a search checks only new rows. Thread-safe.</summary>
internal sealed class PresentRows(FieldId field)
{
    private State _state = new(0, null);

    /// <summary>The non-null rows among the first <paramref name="rows"/>. Null means all.</summary>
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
                (present ??= new BitSet(rows, true)).SetRange(run.FirstRow, run.Rows, false); // These rows predate the field.
            }
        }

        return new State(rows, present);
    }

    /// <param name="Rows">The number of rows checked.</param>
    /// <param name="Present">Null if all have a value.</param>
    private sealed record State(int Rows, BitSet? Present);
}
