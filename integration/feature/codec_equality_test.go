package feature_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// similarJSON has several spellings of few values.
var similarJSON = []string{
	`{"a":1,"bb":"é"}`, `{ "bb": "\u00e9", "a": 1e0 }`, `{"a":0,"a":1,"bb":"é"}`, `{"a":1.0,"bb":"é"}`, `{"a":10e-1,"bb":"é"}`,
	`0`, `-0`, `0.00`, `"0"`, `null`, ``,
}

func drawSimilar(random *rand.Rand) json.RawMessage {
	if text := similarJSON[random.IntN(len(similarJSON))]; text != "" {
		return []byte(text)
	}
	return nil
}

// The same calls go to a client without a codec, and to two that are in the middle of a rotation.
func TestP4_SameAnswersAsWithoutCodec(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	plain := withConfig(t, h, pgqueue.Config{Namespace: "plain"})
	want, got := comparingCalls(t, plain, plain), comparingCalls(t, withCodecKeys(t, h, 1, 2), withCodecKeys(t, h, 2, 1))
	for i := range want {
		wantSame(t, fmt.Sprint("answer ", i), got[i], want[i])
	}
	WantInOutput(t, strings.Join(want, "\n"), "REUSED ACTIVE", "REUSED WINDOW", "REPLACED", "PQ001 [payload]", "differs false", "edited false")
}

func comparingCalls(t *testing.T, clients ...*ClientEnv) (answers []string) {
	ctx, random := t.Context(), slow.Rand(t, 2)
	target, numbers := enqueueCharge(t, clients[0], 0), map[pgqueue.TaskID]int{}
	record := func(r pgqueue.Receipt, err error) {
		if rejected, ok := errors.AsType[*pgqueue.Error](err); ok && rejected.Code == "PQ001" {
			var detail map[string]any
			NoError(t, json.Unmarshal([]byte(rejected.Detail), &detail))
			answers = append(answers, fmt.Sprint("PQ001 ", detail["differing_fields"]))
			return
		}
		NoError(t, err)
		if numbers[r.TaskID] == 0 {
			numbers[r.TaskID] = len(numbers) + 1
		}
		task, err := clients[0].Task(ctx, r.TaskID)
		NoError(t, err)
		answers = append(answers, fmt.Sprintln(r.Disposition, r.DuplicateMatch, r.PolicyDrift, numbers[r.TaskID], string(task.Payload)))
	}
	for range slow.Size(15, 60) {
		c, value := clients[random.IntN(2)], drawSimilar(random)
		requests := []pgqueue.Request{
			{TaskName: "unique", Payload: value, Unique: true},
			{TaskName: "window", Payload: value, WindowKey: fmt.Sprint("w", random.IntN(3)), Window: time.Hour},
			{TaskName: "latest", Payload: value, Unique: true, Latest: true},
			{TaskName: "both", Payload: value, ActiveKey: "a", WindowKey: fmt.Sprint("w", len(answers)), Window: time.Hour},
		}
		if random.IntN(2) == 0 {
			outcomes, err := c.EnqueueMany(ctx, slices.Concat(requests, requests), pgqueue.BatchOptions{ContinueOnConflict: true})
			NoError(t, err)
			for _, o := range outcomes {
				record(o.Receipt, o.Err)
			}
		} else {
			for _, r := range requests {
				record(c.Enqueue(ctx, r))
			}
		}
		record(c.CopyTask(ctx, target, pgqueue.CopyOptions{Payload: value}))
		for _, c := range []*ClientEnv{c, clients[random.IntN(2)]} { // the second finds an equal value, whatever the seed
			explained, err := c.ExplainSignal(ctx, target, "s", value)
			NoError(t, err)
			replaced, err := c.ReplaceSignal(ctx, target, "s", value)
			NoError(t, err)
			edited, err := c.EditTask(ctx, target, pgqueue.PayloadEdit{Payload: fmt.Appendf(nil, "[%s]", value)})
			NoError(t, err)
			answers = append(answers, fmt.Sprintln("differs", explained.Differs, "replaced", replaced, "edited", edited))
		}
	}
	return answers
}

func TestP4_CanonicalTextIsTheServers(t *testing.T) {
	t.Parallel()
	e, random := NewEnv(t), slow.Rand(t, 4)
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	var numbers, members []string
	for range 2000 {
		number := pick("", "-") + pick("0", "7", "120", "18446744073709551617") + pick("", ".0", ".050", ".001") + pick("", "e0", "E+2", "e-2", "e30", "e-025")
		letter := func() string {
			return pick("", "a", "B", "é", `\ud83d\ude00`, `\/`, `\\`, `\"`, `\b\f\n\r\t`, `\u001F`, `\u007f`, `\u2028`, "<")
		}
		numbers = append(numbers, number)
		members = append(members, `"`+letter()+letter()+`":`+pick(number, "{}", "[[],null]", "true", `"`+letter()+`"`))
	}
	list := "[" + strings.Join(numbers, ",") + "]"
	for _, text := range []string{list, "{" + strings.Join(members, ",") + "}"} {
		got, err := jsonb.Canonical([]byte(text))
		NoError(t, err)
		wantSame(t, "the canonical text", string(got), Value[string](t, e.Pool, "select $1::text::jsonb::text", text))
	}
	got, err := jsonb.Normalized([]byte(list))
	NoError(t, err)
	wantSame(t, "the normalized text", string(got),
		Value[string](t, e.Pool, "select jsonb_agg(trim_scale(n::numeric))::text from jsonb_array_elements($1::text::jsonb) n", list))
}

func TestP4_RedeclaredSchedule(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, ctx := NewClientEnv(t), t.Context()
	start := func(key byte, amount int) (stored string) {
		c := withConfig(t, h, pgqueue.Config{Codec: codecOf(t, key), Release: 1})
		NoError(t, c.Schedules(ctx, "shop", chargeCard.Schedule(pgqueue.ScheduleOptions{Name: "s", Every: time.Hour}, cardCharge{cardSecret, amount})))
		return Value[string](t, h.Admin, "select jsonb_build_object('name', name, 'task', task, 'every', every)::text from pgqueue.schedule")
	}
	differences := func(schedule string) int {
		return Value[int](t, h.Admin, "select count(*) from pgqueue.compare_declarations(gen_random_uuid(), schedules => $1::text::jsonb)",
			`{"shop": [`+schedule+`]}`)
	}
	first := start(1, 1)
	wantSame(t, "the schedule after a restart", start(1, 1), first)
	WantInOutput(t, start(2, 1), codecKeyID(t, 2))
	wantSame(t, "the differences after a rotation", differences(first), 0)
	start(2, 2)
	wantSame(t, "the differences after a change", differences(first), 1)

	h.Exec(t, `do $$ declare v_task jsonb := (select task from pgqueue.schedule); begin
		perform pgqueue.set_audit_context('ann');
		perform pgqueue.declare_schedule('s', v_task, every => '5 hours', owner => 'shop');
	end $$`)
	WantInOutput(t, start(1, 2), "05:00:00")
}

func TestP6_SettingsThatReadThePayload(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	plain, ctx := NewClientEnv(t), t.Context()
	h := withCodecKeys(t, plain, 1)
	for setting, value := range map[string]string{
		"active_key_selector": "'$.key'", "window_key_selector": "'$', window_length => '1 hour'", "sequence_key": "'c:{$.key}'",
		"fairness_key": "'c:{$.key}'", "resource_keys": "array['api', 'c:{$.key}']",
		"resource_costs": `'{"api": "{$.key}"}', resource_keys => '{api}'`,
	} {
		declare := func(more string) error {
			return ErrorOf(h.Admin.Exec(ctx, fmt.Sprintf("select pgqueue.declare_task('%s', %[1]s => %s%s)", setting, value, more)))
		}
		taskType, why := pgqueue.Define(setting, pgqueue.TaskOptions[map[string]int]{}), setting+`" reads the payload`
		r := taskType.Request(map[string]int{"key": 1})
		NoError(t, h.Register(ctx, taskType))
		wantErrorText(t, declare(""), why)
		NoError(t, declare(", encoded => false"))
		NoError(t, ErrorOf(plain.Enqueue(ctx, r)))
		wantErrorText(t, ErrorOf(h.Enqueue(ctx, r)), why)
		wantErrorText(t, ErrorOf(h.EnqueueMany(ctx, []pgqueue.Request{r}, pgqueue.BatchOptions{})), why)
		wantErrorText(t, ErrorOf(h.Schedule(ctx, r.Schedule(pgqueue.ScheduleOptions{Name: "s", Every: time.Hour}))), why)
		if !strings.HasSuffix(setting, "_selector") { // Register replaces selectors
			wantErrorText(t, h.Register(ctx, taskType), why)
		}
	}

	h.Exec(t, "select pgqueue.declare_task('charge', active_key_selector => '$.Amount', release => 1)")
	NoError(t, withConfig(t, h, pgqueue.Config{Codec: codecOf(t, 1), Release: 2}).Register(ctx, chargeCard))
	h.Exec(t, "select pgqueue.withdraw_release(2)")
	wantSame(t, "the duplicate after a rollback", enqueueCharge(t, plain, 1), enqueueCharge(t, plain, 1))
}
