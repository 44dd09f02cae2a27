//! Tests stage detection from labels, and the user's choice of stage.

use super::super::{Options, PlanError, read};
use super::*;

/// Returns a plan with one seat and an area for each label. The areas are at x = 0, 10, 20 and so on.
fn plan_with_labels(labels: &[&str]) -> String {
    let areas: Vec<String> = labels
        .iter()
        .enumerate()
        .map(|(number, label)| {
            let text = serde_json::to_string(label).unwrap();
            let x = number * 10;
            format!(
                r#"{{"shape":"circle","circle":{{"radius":1}},"position":{{"x":{x},"y":0}},"text":{{"text":{text},"position":{{"x":0,"y":0}}}}}}"#
            )
        })
        .collect();
    format!(
        r##"{{"name":"House","size":{{"width":200,"height":100}},"categories":[{{"name":"A","color":"#fff"}}],
        "zones":[{{"name":"Stalls","position":{{"x":0,"y":0}},"areas":[{}],"rows":[{{"row_number":"1",
        "position":{{"x":0,"y":50}},"seats":[{{"seat_guid":"1","seat_number":"1","category":"A",
        "position":{{"x":30,"y":0}}}}]}}]}}]}}"##,
        areas.join(",")
    )
}

fn stage(labels: &[&str], choice: Option<&str>) -> Result<Stage, PlanError> {
    let options = Options { stage: choice.map(StageChoice::from), ..Options::default() };
    read(plan_with_labels(labels).as_bytes(), &options).map(|imported| imported.report.stage)
}

#[test]
fn stage_is_detected_in_any_spelling() {
    for label in [
        "Stage",
        "MAIN STAGE",
        "Mainstage",
        "S T A G E",
        "main\nstage",
        " stage ",
        "Bühne",
        "BÜHNE",
        "Bu\u{308}hne",
        "Buehne",
        "Hauptbühne",
        "SEEBÜHNE",
        "Scène",
        "SCÈNE",
        "scene",
        "Escenario principal",
        "Palcoscenico",
        "Scena",
        "Jeviště",
        "Színpad",
        "Сцена",
        "ΣΚΗΝΉ",
        "メインステージ",
        "舞台",
        "Spielfeld",
        "Ice rink",
        "Leinwand",
    ] {
        let found = stage(&["Bar", label], None).expect("a good plan");
        assert_eq!(found.x, 10.0, "{label:?}: {found}");
        assert!(found.label.is_some(), "{label:?}");
    }
    for label in
        ["Backstage", "Hinterbühne", "Bar", "Cloakroom", "Old stager", "Rollstuhl oder Begleitung", "2. Ring", ""]
    {
        let found = stage(&[label], None).expect("a good plan");
        // Without a recognised label, the stage is at half the plan's width.
        assert_eq!((found.label, found.x), (None, 100.0), "{label:?}");
    }
}

#[test]
fn clearest_label_wins_regardless_of_order() {
    let labels = ["Stage door", "Palco 5", "Stage"];
    assert_eq!(stage(&labels, None).expect("a good plan").x, 20.0);
}

#[test]
fn stage_can_be_chosen_by_name_or_coordinates() {
    let labels = ["Stage", "Second  Stage", "Orgel"];
    for (choice, x) in [
        ("orgel", 20.0),
        (" SECOND stage", 10.0),
        ("55,20", 55.0),
        ("55.5, 20", 55.5),
        ("55,5; 20", 55.5),
        // A zone's name selects the middle of its areas.
        ("stalls", 10.0),
    ] {
        let found = stage(&labels, Some(choice)).unwrap();
        assert_eq!((found.x, found.is_chosen), (x, true), "{choice}: {found}");
    }
    let error = stage(&labels, Some("Orchestra")).unwrap_err().to_string();
    let expected = "stage: nothing in the plan is called \"Orchestra\"";
    assert!(error.starts_with(expected), "{error}");
    assert!(error.contains("\"Orgel\""), "{error}");
}
