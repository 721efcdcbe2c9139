namespace MiniMilvus.Course.Checking;

/// <summary>Simplifies a failing schedule for as long as it breaks the same rule.</summary>
internal static class Shrinker
{
    public static List<Step> Shrink(List<Step> schedule, Func<List<Step>, bool> fails)
    {
        while (Simpler(schedule).FirstOrDefault(fails) is { } simpler)
        {
            schedule = simpler;
        }

        // The keys that are left get the first letters again.
        var keys = schedule.Where(s => s.Act is Act.Insert or Act.Delete or Act.InsertAtOldServer).Select(s => s.Key).Distinct().ToList();
        var renamed = schedule.ConvertAll(step => step with { Key = $"{(char)('a' + keys.IndexOf(step.Key))}" });
        return fails(renamed) ? renamed : schedule;
    }

    /// <summary>Each candidate has fewer or smaller steps, or fewer that are cut short or jittered, so shrinking ends.</summary>
    private static IEnumerable<List<Step>> Simpler(List<Step> steps)
    {
        for (var length = steps.Count; length > 0; length /= 2)
        {
            for (var i = 0; i + length <= steps.Count; i++)
            {
                yield return [.. steps[..i], .. steps[(i + length)..]];
            }
        }

        for (var i = 0; i < steps.Count; i++)
        {
            if (steps[i].Events != Step.UntilQuiet)
            {
                yield return [.. steps[..i], steps[i] with { Events = Step.UntilQuiet }, .. steps[(i + 1)..]];
            }

            if (steps[i].Jitter != 0)
            {
                yield return [.. steps[..i], steps[i] with { Jitter = 0 }, .. steps[(i + 1)..]];
            }

            if (steps[i] is { Act: Act.Wait, Variant: > 0 })
            {
                yield return [.. steps[..i], steps[i] with { Variant = 0 }, .. steps[(i + 1)..]];
            }
        }

        foreach (var (i, step) in steps.Index().Where(s => s.Item is { Count: > 1, Act: not Act.Search }))
        {
            yield return [.. steps[..i], step with { Count = step.Count / 2 }, .. steps[(i + 1)..]];
        }

        // Removing a step shifts the moment at which a later fault strikes. Look for that moment again.
        for (var removed = 0; removed < steps.Count && steps.Sum(step => step.Count) <= 12; removed++)
        {
            List<Step> rest = [.. steps[..removed], .. steps[(removed + 1)..]];
            foreach (var (i, step) in rest.Index().Where(s => s.Index == removed - 1 || s.Index == removed))
            {
                foreach (var events in Enumerable.Range(0, 16).Append(Step.UntilQuiet))
                {
                    yield return [.. rest[..i], step with { Events = events }, .. rest[(i + 1)..]];
                }
            }
        }
    }
}
