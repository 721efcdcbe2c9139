namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>Checks that no request uses an alias or a password that was replaced before the request began (Q12).</summary>
/// <remarks>
/// Each name has one writer, which never changes it again after an unknown outcome. Proxies may disagree until a change is acknowledged.
/// Without catalog leases, they may disagree afterwards too, so any earlier value is accepted.
/// </remarks>
internal static class CatalogChecker
{
    /// <returns>One description per violation, with the operations that prove it.</returns>
    public static List<string> Check(IEnumerable<CatalogOperation> operations)
    {
        var history = operations.OrderBy(o => o.Begin).ToList();
        var changes = history.Where(o => o.Verb == CatalogVerb.Set && o.Outcome != Outcome.Rejected).ToLookup(o => o.Name);
        var violations = history.Where(o => o.Outcome == Outcome.Unexpected).Select(o => $"unexpected error: {o}").ToList();
        foreach (var use in history.Where(o => o.Verb != CatalogVerb.Set && o.Outcome == Outcome.Succeeded))
        {
            var begun = changes[use.Name].Where(c => c.Begin <= use.End).ToList();
            List<string?> values = [null, .. begun.Select(c => c.Value)];
            var oldest = begun.FindLastIndex(c => c.Outcome == Outcome.Succeeded && c.End < use.Begin) + 1;
            if (!values.Skip(oldest).Any(value => use.Verb == CatalogVerb.Found ? value == use.Value : value != use.Value))
            {
                var kind = use.Verb == CatalogVerb.Denied ? "valid login denied"
                    : values.Contains(use.Value) ? "stale catalog"
                    : "phantom change";
                violations.Add($"{kind}: expected {string.Join(" or ", values.Skip(oldest).Select(value => value ?? "none"))} in {use}"
                    + string.Concat(begun.Skip(oldest - 2).Select(change => $"\n    {change}")));
            }
        }

        return violations;
    }
}
