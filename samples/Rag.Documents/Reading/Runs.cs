namespace MiniMilvus.Rag.Reading;

internal static class Runs
{
    /// <summary>Groups consecutive items for as long as each continues the run before it.</summary>
    public static List<List<T>> GroupWhile<T>(this IEnumerable<T> items, Func<List<T>, T, bool> continues)
    {
        var runs = new List<List<T>>();
        foreach (var item in items)
        {
            if (runs.Count == 0 || !continues(runs[^1], item))
            {
                runs.Add([]);
            }
            runs[^1].Add(item);
        }
        return runs;
    }
}
